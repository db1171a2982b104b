export type Mutant = {
  readonly id: string;
  /** The promise that would be broken, and its source. */
  readonly breaks: string;
  /** From the root of the repository. */
  readonly file: string;
  /**
   * The paths of the tests that kill it, and at most one `--testNamePattern=…`.
   * Absent: its search in searches.mjs, or else all tests of its library.
   */
  readonly tests?: readonly string[];
  /** The built program through which its tests reach the file. Absent: they import the file. */
  readonly built?: 'server' | 'cli' | 'sdk';
  /**
   * The fix that it takes back. Its tests are then files of the gate. Each of the changelog's "Safety fixes" needs a
   * mutant whose `fix` quotes some of its words.
   */
  readonly undoes?: { readonly release: string; readonly fix: string };
  readonly find: string;
  readonly replace: string;
};

export const MUTANTS: readonly Mutant[];
