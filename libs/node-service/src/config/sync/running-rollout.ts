import type { ResultOf } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { blocksSync, type StateReader } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../settings/config-command.js';
import { viewerOf, type Compared } from './compare-file.js';
import { isSame, type Value } from '../settings/json-values.js';
import { marksOf } from './sync-command.js';

/** What the roll-out of a file's namespace means for its sync. */
export function* runningRollout(
  reader: StateReader,
  compared: Compared,
  isOther: (author: string) => boolean,
): Steps<ResultOf<'configSync'>['running']> {
  const { request, changes, stored, foreign } = compared;
  const running = reader.rollouts.running.get(settingKey(request.namespace));
  if (running === undefined) return null;
  const { source, former } = viewerOf(request);
  const starter = running.rollout.sync?.source;
  const isTakenBack = ([name, value]: readonly [string, Value]): boolean => {
    const key = textOfBytes(name);
    // A take-over has no say in the keys that stay with the former source.
    const stays = foreign.get(key)?.some(({ claim }) => claim.source === starter) === true;
    return !stays && !changes.has(key) && !isSame(value, stored.get(key) ?? null);
  };
  const isReverted = (starter === source || starter === former) && [...running.candidate].some(isTakenBack);
  const otherAuthor = textOfBytes(running.rollout.author);
  const sync = {
    source,
    names: Array.from(changes.keys(), (key) => bytesOfText(key)),
    marks: yield* marksOf(compared),
  };
  return {
    id: running.rollout.id,
    isReverted,
    ...(isReverted && starter === source && isOther(otherAuthor) && { otherAuthor }),
    ...(blocksSync(running, reader.clusterVersion, sync) && { blocksClaims: true }),
  };
}
