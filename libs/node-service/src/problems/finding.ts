import { shellWord, type InstanceInfo, type Problem } from '@latchkey/contracts';
import type { Need } from '@latchkey/state-machine';
import type { Guard } from '../auth/principal.js';

/** A problem, before it is known who asks. Only a caller that meets `needs` gets its name or its description. */
export type Finding = Pick<Problem, 'kind' | 'name'> & {
  readonly needs: readonly Need[];
  readonly describe: (may: Guard['may']) => Omit<Problem, 'kind' | 'name'>;
};

const MAX_PROBLEM_DETAILS = 10;

/** The first items, and a last one that counts the others. */
export function firstOf<Item>(items: readonly Item[], text: (item: Item) => string): string[] {
  const more = items.length - MAX_PROBLEM_DETAILS;
  return [...items.slice(0, MAX_PROBLEM_DETAILS).map(text), ...(more > 0 ? [`and ${more} more`] : [])];
}

/** A command line for a POSIX shell. A name that looks like a flag comes after `--`. */
export function commandLine(command: string, name: string, ...flags: readonly string[]): string {
  const words = name.startsWith('-') ? [...flags, '--', shellWord(name)] : [shellWord(name), ...flags];
  return ['latchkey', command, ...words].join(' ');
}

export const instanceText = (instance: InstanceInfo | null, lease: string): string =>
  instance === null ? `lease ${lease}` : `${instance.name}@${instance.host}[${instance.pid}]`;

export function durationText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000));
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3_600)} h`;
}
