import { setTimeout as delay } from 'node:timers/promises';
import type { ConfigWarning } from '@latchkey/sdk';
import { messageOf } from '../cli-error.js';
import type { Written } from './written.js';

/** The write may be a kill switch, so an instance that hangs holds it up no longer than this. */
const HEAD_START_MS = 500;
/** The write itself gives the node's warnings. `NO_EFFECT` is left out, because a pipeline that is run again would get it. */
const CODES: readonly ConfigWarning['code'][] = ['UNUSED', 'DEFAULTED'];
const TOO_LATE = 'an instance did not answer in time';

/** What the instances make of a change. `problem` says why that is not known. */
export type Findings = { readonly warnings: readonly ConfigWarning[]; readonly problem?: string };

/**
 * Instances find a misspelt key only in a change that is not stored yet, so `--wait` starts a plan first. It never stops
 * the write. A plan runs their validators several times, so a change that adds no key gets none.
 * @param plan makes a dry run, and with `check` asks the instances
 */
export async function writeAfterPlan(
  plan: (check: boolean) => Promise<Written>,
  write: () => Promise<Written>,
  timeoutMs: number | undefined,
): Promise<Written & { readonly findings?: Promise<Findings> }> {
  // The write reports whatever fails here.
  const dryRun = await plan(false).catch(() => null);
  if (dryRun?.diff?.changes.some(({ type }) => type === 'added') !== true) return write();
  const answers = plan(true).then(findingsOf, (error: unknown) => ({ warnings: [], problem: messageOf(error) }));
  await Promise.race([answers, delay(HEAD_START_MS, undefined, { ref: false })]);
  const late = { warnings: [], problem: TOO_LATE };
  const findings = timeoutMs === undefined ? answers : Promise.race([answers, delay(timeoutMs, late, { ref: false })]);
  return { ...(await write()), findings };
}

function findingsOf({ warnings = [], diff }: Written): Findings {
  const isSilent = diff?.instances?.some(({ verdict }) => verdict === 'silent');
  return {
    warnings: warnings.filter(({ code }) => CODES.includes(code)),
    ...(isSilent && { problem: TOO_LATE }),
  };
}
