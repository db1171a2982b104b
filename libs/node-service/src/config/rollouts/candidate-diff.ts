import type { CandidateDiff, WireDifference } from '@latchkey/contracts';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import { key, type Rollout, type RunningRollout, type StateReader } from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';

/**
 * The size limit of the values in a diff. A candidate fits in one log entry, but the values that it replaces can be far
 * larger.
 */
export const MAX_DIFF_VALUE_BYTES = 2 * 1024 * 1024;

/** The diff of a running roll-out. Secrets stay encrypted, as in any other read. */
export function* candidateDiff(reader: StateReader, { rollout, candidate }: RunningRollout): Steps<CandidateDiff> {
  const changes: WireDifference[] = [];
  const omittedKeys: string[] = [];
  let room = MAX_DIFF_VALUE_BYTES;
  yield* eachInSteps(candidate, ([name, after]) => {
    const before = reader.get(key(rollout.prefix + name))?.value ?? null;
    const byteCount = (before?.length ?? 0) + (after?.length ?? 0);
    if (byteCount > room) omittedKeys.push(textOfBytes(name));
    else {
      room -= byteCount;
      changes.push({ key: textOfBytes(name), before, after });
    }
  });
  return { changes, omittedKeys };
}

/** What an ended roll-out has kept of its candidate. */
export const triedDiff = ({ keys, tried }: Rollout): CandidateDiff => ({
  changes: tried.map(({ name, before, after }) => ({ key: textOfBytes(name), before, after })),
  omittedKeys: keys.filter((each) => !tried.some(({ name }) => name === each)).map(textOfBytes),
});
