import { NotAcceptedError, type ConfigClient } from '@latchkey/sdk';
import { EXIT_CODE } from '../exit-code.js';
import type { Output } from '../output/output.js';
import { printable } from '../output/printable.js';
import { shellWord } from '../output/shell-word.js';
import { reasonLines } from './reason-lines.js';

/** The node may have waited 1.5 s for a silent instance, and a plain write takes at most 2 s. */
const MOMENT_MS = 400;

/**
 * A plain write is stored even if an instance rejects another value, and so does not use this one. That is exit code 11. A forced
 * write gets only the warning, and only at a terminal.
 */
export async function reportRejection(
  config: ConfigClient,
  revision: number,
  { isForced }: { readonly isForced: boolean },
  output: Output,
): Promise<void> {
  if (isForced && !process.stdout.isTTY) return;
  const wait = async (): Promise<void> => {
    // Only a shortcut, so its failure must not hide a rejection.
    const status = isForced ? null : await config.status({ ask: false }).catch(() => null);
    if (status?.instances.every(({ reason }) => reason === null) === true) return;
    await config.waitForInstances(revision, { timeoutMs: MOMENT_MS, signal: AbortSignal.timeout(MOMENT_MS) });
  };
  const error: unknown = await wait().catch((thrown: unknown) => thrown);
  if (!(error instanceof NotAcceptedError) || error.problem !== 'rejected') return;
  output.note(`latchkey: revision ${revision} is stored, but running instances reject the settings and do not use it`);
  for (const line of reasonLines(error.instances)) output.note(`  ${line}`);
  const undo = `latchkey config undo ${shellWord(config.namespace)} --revision ${revision}`;
  if (isForced) output.note(printable(`  to revert it: ${undo}`));
  else output.exitWith(EXIT_CODE.notAccepted);
}
