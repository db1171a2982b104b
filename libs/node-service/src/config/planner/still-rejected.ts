import { mapInSteps, type Steps } from '@latchkey/scheduler';
import { ChangedNames, mayStillRead } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import type { Scene, Write } from '../settings/shadows.js';

/** The unchanged keys of a request that an instance reads and does not use, because it rejects what is stored. No check asks about them. */
export function* stillRejected(
  { reader, prefix, nowMs }: Scene,
  writes: readonly Write[],
  kept: readonly Write[],
): Steps<readonly string[]> {
  if (kept.length === 0) return [];
  const views = yield* mapInSteps(reader.readers.byView(prefix), (group) =>
    [...group.values()].find((each) => each.rejectedRevision > each.revision && mayStillRead(reader.auth, each, nowMs)),
  );
  const rejecting = views.filter((view) => view !== undefined);
  if (rejecting.length === 0) return [];
  const namesOf = (list: readonly Write[]): ChangedNames => new ChangedNames(list.map(({ key }) => bytesOfText(key)));
  const [written, unchanged] = [namesOf(writes), namesOf(kept)];
  const keys = new Set<string>();
  for (const view of rejecting) {
    // An instance that the write touches validates its settings again.
    if (!written.touches(view)) for (const name of unchanged.within(view)) keys.add(textOfBytes(name));
    yield;
  }
  return [...keys].sort();
}
