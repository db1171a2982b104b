import type { Steps } from '@latchkey/scheduler';
import { mayStillRead, namesOf, type LeaseId, type Reader, type StateReader } from '@latchkey/state-machine';
import type { Layers } from './intended-writes.js';

/** Instances that probably run the same code on the same settings. Each is the list of its readers of that view. */
export type Kind = { readonly id: string; readonly instances: readonly (readonly Reader[])[] };

/** One reader for each view of the written namespaces. */
export function viewsOf(state: StateReader, layers: Layers, nowMs: number): readonly Reader[] {
  const views = new Set<Reader>();
  for (const prefix of layers.keys())
    for (const group of state.readers.byView(prefix))
      for (const each of group.values()) if (mayStillRead(state.auth, each, nowMs) && views.add(each)) break;
  return [...views];
}

/** The kinds of reader that the writes touch. Their instances are in the order in which they should be asked. */
export function* kindsOf(state: StateReader, layers: Layers, nowMs: number): Steps<readonly Kind[]> {
  const kinds = new Map<string, Map<LeaseId, Set<Reader>>>();
  for (const [prefix, values] of layers)
    for (const group of state.readers.byView(prefix)) {
      const [view] = group.values();
      yield;
      if (view === undefined || !namesOf(values).touches(view)) continue;
      const viewId = JSON.stringify([view.prefixes, view.isLayered, view.path]);
      for (const each of group.values()) {
        if (!mayStillRead(state.auth, each, nowMs)) continue;
        // Replicas may be numbered.
        const id = viewId + (state.instances.get(each.leaseId)?.name ?? '').replaceAll(/\d/g, '');
        const instances = kinds.get(id) ?? new Map<LeaseId, Set<Reader>>();
        kinds.set(id, instances.set(each.leaseId, (instances.get(each.leaseId) ?? new Set<Reader>()).add(each)));
      }
    }
  return Array.from(kinds, ([id, instances]) => ({ id, instances: mostDifferentFirst(state, instances) }));
}

/**
 * In a deploy, the oldest and the newest instance run different code, and a label may say so too. An instance that rejects
 * the present settings has no say, so it comes last.
 */
function mostDifferentFirst(state: StateReader, instances: ReadonlyMap<LeaseId, Set<Reader>>): Kind['instances'] {
  const counts = new Map<string, number>();
  const ranked = Array.from(instances, ([leaseId, own], at) => {
    const { name, version, labels } = state.instances.get(leaseId) ?? {};
    const variant = `${name} ${version} ${labels?.join()}`;
    const earlier = counts.get(variant) ?? 0;
    counts.set(variant, earlier + 1);
    const readers = [...own];
    const isRejecting = readers.every(({ rejectedRevision, revision }) => rejectedRevision > revision);
    return { readers, variant, earlier, isRejecting, fromEnd: Math.min(at, instances.size - 1 - at) };
  });
  const rankOf = ({ fromEnd, earlier, variant }: (typeof ranked)[number]): number =>
    fromEnd === 0 ? 0 : earlier === 0 ? (counts.get(variant) ?? 0) : instances.size + 1;
  return ranked
    .map((each) => ({ ...each, rank: rankOf(each) }))
    .sort((a, b) => Number(a.isRejecting) - Number(b.isRejecting) || a.rank - b.rank || a.fromEnd - b.fromEnd)
    .map(({ readers }) => readers);
}
