// An SDK before 0.6 checks a change of one namespace only. This looks for such a change that gives it the same values as one of several.
import { isSameJson, keysAbove, MergedLayers, withChanges, type LayerSetting } from '@latchkey/config/jobs';
import { eachInSteps, type Steps } from '@latchkey/scheduler';
import {
  folderOf,
  key as toKey,
  namesOf,
  namesOutsideFolder,
  type Candidate,
  type LeaseId,
  type Reader,
  type StateReader,
} from '@latchkey/state-machine';
import { isSecret, parsed } from '../config/sync/json-values.js';
import { currentKeys } from '../kv/pages.js';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';

export type Folded = { readonly prefix: string; readonly candidate: Candidate; readonly isExact: boolean };

type Layers = ReadonlyMap<string, Candidate>;
/** A `namespace` is a prefix here. */
type Scene = {
  readonly prefixes: readonly string[];
  readonly settings: readonly LayerSetting[];
  readonly changes: readonly LayerSetting[];
};

const JOINT_SDK = /^(?:0\.(?:[6-9]|\d\d+)|[1-9]\d*\.\d+)\./;
/** A secret is bound to its key, so it cannot be shown in another layer. */
const SECRET = '<latchkey:unmovable>';
/** A fleet has few different views. */
const FOLDS = new WeakMap<Layers, Map<string, Folded>>();

export const checksJointly = (reader: StateReader, leaseId: LeaseId): boolean =>
  JOINT_SDK.test(reader.instances.lastKnown(leaseId)?.version ?? '');

/** The changed layers that matter to these live objects. */
export const layersFor = (layers: Layers, views: readonly Reader[]): readonly (readonly [string, Candidate])[] =>
  [...layers].filter(([prefix, candidate]) =>
    views.some((view) => view.prefixes.includes(prefix) && namesOf(candidate).touches(view)),
  );

export function* foldedCandidate(reader: StateReader, layers: Layers, views: readonly Reader[]): Steps<Folded> {
  const folds = FOLDS.get(layers) ?? new Map<string, Folded>();
  FOLDS.set(layers, folds);
  const name = JSON.stringify(views.map(({ prefixes, path, isLayered }) => [prefixes, path, isLayered]));
  const known = folds.get(name);
  if (known !== undefined) return known;
  const scene = yield* sceneOf(reader, layers, views);
  const { prefixes, settings, changes } = scene;
  const goal = yield* MergedLayers.inSteps(withChanges(settings, changes), prefixes);
  const tops = [...new Set(changes.map(({ key }) => keysAbove(key)[0] ?? key))];
  const isOneStack = views.every((view) => view.prefixes.join('') === prefixes.join(''));
  let [folded, fewest]: [Folded, number] = [{ prefix: '', candidate: new Map(), isExact: false }, Infinity];
  for (const prefix of prefixes.toReversed()) {
    const writes = yield* writesInto(prefix, scene, goal);
    const own = changes.filter(({ namespace }) => namespace === prefix);
    const seen = yield* MergedLayers.inSteps(withChanges(settings, [...own, ...writes]), prefixes);
    const wrongCount = tops.filter((top) => !isSameJson(seen.valueAt(top), goal.valueAt(top))).length;
    if (wrongCount >= fewest) continue;
    const candidate = new Map(layers.get(prefix));
    for (const { key, value } of writes) candidate.set(bytesOfText(key), Buffer.from(JSON.stringify(value)));
    [folded, fewest] = [{ prefix, candidate, isExact: isOneStack && wrongCount === 0 }, wrongCount];
    if (wrongCount === 0) break;
  }
  folds.set(name, folded);
  return folded;
}

/** Holds only what the live objects read, so the result shows them nothing else. */
function* sceneOf(reader: StateReader, layers: Layers, all: readonly Reader[]): Steps<Scene> {
  const prefixes = all[0]?.prefixes ?? [];
  const views = all.filter((view) => view.prefixes.join('') === prefixes.join(''));
  const [settings, changes] = [new Array<LayerSetting>(), new Array<LayerSetting>()];
  for (const namespace of prefixes) {
    const settingOf = (name: string, value: Uint8Array | null = null): LayerSetting => ({
      namespace,
      key: textOfBytes(name),
      value: value === null ? undefined : isSecret(value) ? SECRET + Buffer.from(value).toString() : parsed(value),
    });
    const candidate: Candidate = layers.get(namespace) ?? new Map();
    for (const view of views) {
      const keys = [
        ...namesOutsideFolder(view).map((name) => toKey(namespace + name)),
        ...currentKeys(reader, namespace + folderOf(view.path)),
      ];
      yield* eachInSteps(
        keys,
        (key) => settings.push(settingOf(key.slice(namespace.length), reader.get(key)?.value)),
        8,
      );
      yield* eachInSteps(
        namesOf(candidate).within(view),
        (name) => changes.push(settingOf(name, candidate.get(name))),
        8,
      );
    }
  }
  return { prefixes, settings: withChanges(settings, []), changes };
}

/** Writes what the changes of the other layers lead to. A key that goes is left out of the nearest object above it. */
function* writesInto(
  namespace: string,
  { changes }: Scene,
  goal: MergedLayers<LayerSetting>,
): Steps<readonly LayerSetting[]> {
  const writes = new Map<string, LayerSetting>();
  for (const change of changes) {
    if (change.namespace === namespace) continue;
    const key = [...keysAbove(change.key), change.key].findLast(
      (each) => writes.has(each) || goal.valueAt(each) !== undefined,
    );
    if (key !== undefined && !writes.has(key)) writes.set(key, { namespace, key, value: goal.valueAt(key) });
    yield;
  }
  return [...writes.values()].filter(({ value }) => !JSON.stringify(value).includes(SECRET));
}
