import type { Mutant } from './mutants.mjs';

export function copyCheckout(root: string): string;
export function withMutantOnDisk<Result>(
  copy: string,
  mutant: Pick<Mutant, 'file' | 'find' | 'replace'>,
  test: () => Promise<Result>,
): Promise<Result>;
