import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext } from '../apply/apply-context.js';
import { key } from '../ids.js';
import { prefixRange } from '../mvcc/key-range.js';
import { namesOf, namesOutsideFolder } from './reader-view.js';
import type { RunningRollout } from './rollouts.js';
import { takesPart } from './trust.js';

const MAX_KEYS_BELOW = 1_000;

/**
 * Finds a key of the candidate that later layers override for every reader, where at least one of the overrides was
 * written after the roll-out started.
 */
export function* overriddenKey(
  context: ApplyContext,
  { rollout, candidate }: RunningRollout,
): Steps<string | undefined> {
  const { keySpace, readers } = context.state;
  const lastWrite = (layer: string, name: string): number => {
    const above = namesOutsideFolder({ path: name, isLayered: true }).flatMap(
      (each) => keySpace.get(key(layer + each)) ?? [],
    );
    const below = keySpace.rangeNow({ range: prefixRange(`${layer}${name}/`), limit: MAX_KEYS_BELOW, keysOnly: false });
    return Math.max(0, ...[...above, ...below.records].map(({ modRevision }) => modRevision));
  };
  const [seen, newlyHidden] = [new Set<string>(), new Set<string>()];
  for (const group of readers.byView(rollout.prefix)) {
    const view = [...group.values()].find((reader) => takesPart(context, reader));
    if (view === undefined) continue;
    const later = view.prefixes.slice(view.prefixes.lastIndexOf(rollout.prefix) + 1);
    for (const name of namesOf(candidate).within(view)) {
      const revision = Math.max(0, ...later.map((layer) => lastWrite(layer, name)));
      if (revision === 0 || candidate.get(name) === null) seen.add(name);
      else if (revision > rollout.startRevision) newlyHidden.add(name);
      if (context.pace.isDue(1 + later.length)) yield;
    }
  }
  return [...newlyHidden].filter((name) => !seen.has(name)).sort()[0];
}
