import { warned } from '@latchkey/contracts';
import type { ConfigNote, ConfigWarning, ReviewedDiff, Rollout } from '@latchkey/sdk';

/** What a command's write returned. */
export type Written = {
  /** The changed namespaces, if the write is not limited to the one that the command names. */
  readonly namespaces?: readonly string[];
  /** The `--json` document of a plain write. `revision` means nothing while there is a `rollout`. */
  readonly result: {
    readonly revision: number;
    readonly rollout?: Rollout | null;
    readonly notes?: readonly ConfigNote[];
    readonly [field: string]: unknown;
  };
  readonly warnings?: readonly ConfigWarning[] | undefined;
  /** Of an import, a rollback, an undo, or any dry run. */
  readonly diff?: ReviewedDiff;
  readonly isImport?: boolean;
  readonly isUnchanged?: boolean;
  /** Describes the change. `note` says what became of it, such as "revision 7". */
  readonly text: (note: string) => string;
};

/** The write with warnings that came after it, also in its `--json` document. */
export function withWarnings(written: Written, added: readonly ConfigWarning[]): Written {
  const warnings = [...(written.warnings ?? []), ...added];
  // An import's `warnings` are sentences.
  const sentences = [written.result['warnings'], added.map(({ code, message }) => `${code}: ${message}`)].flat();
  const fields =
    written.isImport === true && warnings.length > 0
      ? { warnings: sentences, warningDetails: warnings }
      : warned(warnings);
  return { ...written, warnings, result: { ...written.result, ...fields } };
}
