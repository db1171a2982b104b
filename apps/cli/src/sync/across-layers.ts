// What no comparison of one namespace shows: a service's value is made of several.
import { isDeepStrictEqual } from 'node:util';
import type { SettingEdit } from '@latchkey/sdk-core';
import { overlap } from '../effects/effects.js';
import { isWithin, reads, viewOf, type Changes, type Fleet, type Stack } from '../effects/fleet.js';
import { differingParts } from '../effects/value-parts.js';
import type { ComparedFile, SyncJob } from './sync-job.js';
import { changesOf, type Step } from './write-order.js';

export type HiddenEdit = {
  readonly namespace: string;
  readonly edit: SettingEdit;
  /** Those that do not see the edit after the sync. */
  readonly services: readonly string[];
  /** As `namespace/key`: the changes that would begin to hide it, and that `--overwrite` does not allow. */
  readonly conflicts: readonly string[];
};

/** A secret that a change in a later layer would override. The keys are `namespace/key`. */
export type HiddenSecret = {
  readonly secret: string;
  readonly by: readonly string[];
  readonly services: readonly string[];
};

export type MixedMap = { readonly path: string; readonly services: readonly string[] };

const servicesAt = ({ readers }: Stack, path: string): readonly string[] => [
  ...new Set(readers.filter((each) => reads(each, path)).map(({ name }) => name || 'a service')),
];

/** The hand edits that stay stored, but that a later layer overrides. */
export function hiddenEdits(
  job: SyncJob,
  fleet: Fleet,
  files: readonly ComparedFile[],
  changes: Changes,
): HiddenEdit[] {
  return fleet.stacks.flatMap((stack) =>
    files.flatMap(({ file: { namespace }, edits }) => {
      const end = stack.namespaces.indexOf(namespace) + 1;
      const [own, later] = [stack.namespaces.slice(0, end), stack.namespaces.slice(end)];
      const staying = edits.filter(({ state }) => state === 'kept' || state === 'extra');
      if (own.length === 0 || later.length === 0 || staying.length === 0) return [];
      const seenWith = (written: Changes): ((edit: SettingEdit) => boolean) => {
        const views = [own, stack.namespaces].map((layers) => viewOf(fleet, layers, written));
        return ({ key, state, file, stored }) => {
          const [edited, seen] = views.map((view) => view.get(key)[0]?.value);
          const places = state === 'kept' ? differingParts(key, file, stored) : [{ path: key }];
          return !differingParts(key, edited, seen).some(({ path }) => places.some((each) => overlap(each.path, path)));
        };
      };
      const [wasSeen, isSeen] = [seenWith(new Map()), seenWith(changes)];
      return staying.flatMap((edit) => {
        const services = isSeen(edit) ? [] : servicesAt(stack, edit.key);
        if (services.length === 0) return [];
        const conflicts = wasSeen(edit) ? conflictsIn(job, later, changes, edit) : [];
        return edit.state === 'kept' || conflicts.length > 0 ? { namespace, edit, services, conflicts } : [];
      });
    }),
  );
}

/** The hand deletions whose value a change in another layer would bring back, as when a commit moves the key. */
export function undoneDeletions(
  job: SyncJob,
  fleet: Fleet,
  files: readonly ComparedFile[],
  changes: Changes,
): HiddenEdit[] {
  return fleet.stacks.flatMap((stack) =>
    files.flatMap(({ file: { namespace }, edits }) => {
      const deleted = edits.filter(
        ({ state, stored }) => state === 'dropped' || (state === 'kept' && stored === undefined),
      );
      const position = stack.namespaces.indexOf(namespace);
      if (deleted.length === 0 || position < 0) return [];
      const views = [new Map(), changes].map((written) => viewOf(fleet, stack.namespaces, written));
      return deleted.flatMap((edit) => {
        const [hadValue, hasValue] = views.map((view) => isDeepStrictEqual(view.get(edit.key)[0]?.value, edit.base));
        // `hiddenEdits` has the later layers of an edit that is kept.
        const layers = stack.namespaces.slice(0, edit.state === 'kept' ? position : undefined);
        const conflicts = hasValue === true && hadValue === false ? conflictsIn(job, layers, changes, edit) : [];
        const services = servicesAt(stack, edit.key);
        return conflicts.length === 0 || services.length === 0 ? [] : { namespace, edit, services, conflicts };
      });
    }),
  );
}

/** The changes of these layers that concern the edit, and that `--overwrite` does not allow. */
function conflictsIn({ overwrite }: SyncJob, layers: readonly string[], changes: Changes, edit: SettingEdit): string[] {
  return layers.flatMap((layer) => {
    const allowed = overwrite.get(layer) ?? [];
    if (allowed === true) return [];
    return (changes.get(layer) ?? [])
      .filter(({ key }) => overlap(key, edit.key) && !allowed.some((path) => isWithin(key, path)))
      .map(({ key }) => `${layer}/${key}`);
  });
}

/** Secrets are in no file, so they are found in the layers. Only an `--overwrite` that names the later key allows it. */
export function hiddenSecrets({ overwrite }: SyncJob, fleet: Fleet, changes: Changes): readonly HiddenSecret[] {
  const isNamed = (namespace: string, key: string): boolean => {
    const named = overwrite.get(namespace) ?? [];
    return named !== true && named.includes(key);
  };
  return fleet.stacks.flatMap((stack) => {
    const { namespaces } = stack;
    const later = (namespace: string): readonly string[] => namespaces.slice(namespaces.indexOf(namespace) + 1);
    if (!namespaces.slice(0, -1).some((layer) => fleet.layers.get(layer)?.some(({ secret }) => secret))) return [];
    const remaining = new Set(viewOf(fleet, namespaces, changes).standing);
    const lost = viewOf(fleet, namespaces, new Map()).standing.filter((each) => each.secret && !remaining.has(each));
    return lost.flatMap(({ namespace, key: secret }) => {
      const by = later(namespace).flatMap((layer) =>
        (changes.get(layer) ?? [])
          .filter(({ key, type }) => type !== 'removed' && isWithin(secret, key) && !isNamed(layer, key))
          .map(({ key }) => `${layer}/${key}`),
      );
      const services = servicesAt(stack, secret);
      return by.length === 0 || services.length === 0 ? [] : { secret: `${namespace}/${secret}`, by, services };
    });
  });
}

/** The maps that move and change at once. Each key changes once at most, but no order of writes makes all change together. */
export function mixedMaps(fleet: Fleet, steps: readonly Step[]): readonly MixedMap[] {
  return fleet.stacks.flatMap((stack) => {
    const own = steps.filter(({ namespace }) => stack.namespaces.includes(namespace));
    const maps = new Map<string, { namespace: string; key: string; type: string }[]>();
    for (const { namespace, changes } of own)
      for (const { key, type } of changes) {
        const [path = key] = key.split('/');
        if (maps.get(path)?.push({ namespace, key, type }) === undefined) maps.set(path, [{ namespace, key, type }]);
      }
    const moving = [...maps].filter(([, writes]) => {
      const left = new Set(writes.flatMap(({ namespace, type }) => (type === 'removed' ? namespace : [])));
      return writes.some(({ namespace, type }) => type !== 'removed' && left.size > Number(left.has(namespace)));
    });
    if (moving.length === 0) return [];
    const views = [...own.keys(), own.length].map((end) =>
      viewOf(fleet, stack.namespaces, changesOf(own.slice(0, end))),
    );
    return moving.flatMap(([path, writes]) => {
      const states = views.map((view) => writes.map(({ key }) => view.get(key)[0]?.value));
      const isMixed = states.some((state) => ![states[0], states.at(-1)].some((end) => isDeepStrictEqual(state, end)));
      const services = isMixed ? servicesAt(stack, path) : [];
      return services.length === 0 ? [] : { path, services };
    });
  });
}
