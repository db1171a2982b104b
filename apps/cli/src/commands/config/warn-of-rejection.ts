import { NotAcceptedError, type ConfigClient } from '@latchkey/sdk';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { shellWord } from '../../output/shell-word.js';
import { reasonLines } from './status.js';

const MOMENT_MS = 1_500;

/** After a plain write, tells a person at a terminal if running instances reject it. It never fails, and never delays a script. */
export async function warnOfRejection(config: ConfigClient, revision: number, output: Output): Promise<void> {
  if (!process.stdout.isTTY) return;
  const wait = { timeoutMs: MOMENT_MS, allowStarting: true, signal: AbortSignal.timeout(MOMENT_MS) };
  const error: unknown = await config.waitForInstances(revision, wait).catch((thrown: unknown) => thrown);
  if (!(error instanceof NotAcceptedError) || error.problem !== 'rejected') return;
  const undo = `latchkey config undo ${shellWord(config.namespace)} --revision ${revision}`;
  output.note(
    `warning: revision ${revision} is stored, but running instances reject it, so new ones may fail to start`,
  );
  for (const line of reasonLines(error.instances)) output.note(`  ${line}`);
  output.note(printable(`  to revert it: ${undo}`));
}
