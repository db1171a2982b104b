import type { Steps } from '@latchkey/scheduler/steps';
import type { ApplyContext, ReplicatedState } from '../apply/apply-context.js';
import { key } from '../ids.js';
import { folderOf, foldersOf, namesOf, type ReaderView } from './reader-view.js';
import type { Findings, FleetFindings } from './rollout.js';
import type { RunningRollout } from './rollouts.js';
import { takesPart } from './trust.js';
import { CONFIG_PREFIX } from '../config/command-types.js';

const MAX_KEPT_PATHS = 20;
const MAX_CHECKED_PATHS = 1_000;

/** `later`: the prefixes of the layers that override the roll-out's namespace. */
type View = ReaderView & { readonly later: readonly string[] };

/** Instances with identical views and findings. */
type Group = { readonly views: readonly View[]; readonly findings: Findings | null };

const withKeysAbove = (path: string): readonly string[] => [...foldersOf(path).map((each) => each.slice(0, -1)), path];

export const hasFindings = ({ unused, defaulted, masked, hasNoEffect }: FleetFindings): boolean =>
  unused.length > 0 || defaulted.length > 0 || masked.length > 0 || hasNoEffect;

/** Combines the findings of all participants. A namespace without instances has no findings. */
export function* fleetFindings(context: ApplyContext, running: RunningRollout): Steps<FleetFindings> {
  const { state, pace } = context;
  const { candidate, participants, rollout } = running;
  // A finding names no namespace, so those of a joint plan stay with their instances.
  if (rollout.prefix === CONFIG_PREFIX)
    return { unused: [], defaulted: [], masked: [], isCut: false, hasNoEffect: false };
  const groups = new Map<string, Group>();
  let isAffected = false;
  for (const [leaseId, participant] of participants) {
    if (pace.isDue()) yield;
    const readers = participant.readerIds.flatMap((readerId) => state.readers.get(leaseId, readerId) ?? []);
    const group = {
      views: readers.map(({ path, isLayered, prefixes }) => ({
        path,
        isLayered,
        later: prefixes.slice(prefixes.lastIndexOf(rollout.prefix) + 1),
      })),
      findings: participant.findings,
    };
    groups.set(JSON.stringify(group), group);
    // An older SDK reports "unaffected" if a secret is unchanged. Ignore that, or it would confirm a guessed secret.
    isAffected ||= participant.isAffected || participant.findings === null;
  }
  const unread = new Set(Array.from(candidate).flatMap(([name, value]) => (value === null ? [] : [name])));
  const [reportedUnused, defaulted, masked] = [new Set<string>(), new Set<string>(), new Set<string>()];
  // Ignore reported paths that the change does not touch.
  const isTouchedByChange = (path: string): boolean =>
    withKeysAbove(path).some((name) => candidate.has(name)) || namesOf(candidate).touches({ path, isLayered: false });
  for (const { views, findings } of groups.values()) {
    for (const view of views) for (const name of namesOf(candidate).within(view)) unread.delete(name);
    for (const path of findings?.unused.filter(isTouchedByChange) ?? []) reportedUnused.add(path);
    for (const path of findings?.defaulted.filter(isTouchedByChange) ?? []) defaulted.add(path);
    for (const path of findings?.masked.filter(isTouchedByChange) ?? []) masked.add(path);
    if (pace.isDue(candidate.size)) yield;
  }
  const unused = new Set([...reportedUnused].sort().slice(0, MAX_CHECKED_PATHS));
  for (const group of groups.values()) {
    for (const path of unused) if (usesPath(state, group, path)) unused.delete(path);
    if (pace.isDue(unused.size)) yield;
  }
  const hasInstances =
    participants.size > 0 || [...state.readers.inNamespace(rollout.prefix)].some((each) => takesPart(context, each));
  const all = hasInstances ? [...new Set([...unused, ...unread])].sort() : [];
  return {
    unused: all.slice(0, MAX_KEPT_PATHS),
    defaulted: [...defaulted].sort().slice(0, MAX_KEPT_PATHS),
    masked: [...masked].sort().slice(0, MAX_KEPT_PATHS),
    isCut: all.length > MAX_KEPT_PATHS,
    hasNoEffect: hasInstances && !isAffected,
  };
}

/**
 * Whether the group's instances use the setting at `path`. An older SDK reports no findings, and is assumed to use
 * everything that it reads. A group whose `unused` list was truncated never counts as using it.
 */
function usesPath({ keySpace }: ReplicatedState, { views, findings }: Group, path: string): boolean {
  // If a later layer overrides the path, the instance uses that layer's value instead.
  const isOverridden = ({ later }: View): boolean =>
    later.some((layer) => withKeysAbove(path).some((name) => keySpace.get(key(layer + name)) !== null));
  const reads = views.some(
    (view) =>
      (`${path}/`.startsWith(folderOf(view.path)) || folderOf(view.path).startsWith(`${path}/`)) && !isOverridden(view),
  );
  if (!reads || findings === null) return reads;
  return !findings.isCut && !withKeysAbove(path).some((each) => findings.unused.includes(each));
}
