type Errors = readonly { readonly message: string }[];

export const PATTERN_FLAG: string;
export const NO_EVIDENCE: RegExp;
export function verdictOf(
  tests: readonly { readonly file: string; readonly name: string; readonly state: string; readonly errors?: Errors }[],
  otherErrors: Errors,
): { readonly state: 'passed' | 'failed' | 'unclear'; readonly file?: string; readonly detail: string };
