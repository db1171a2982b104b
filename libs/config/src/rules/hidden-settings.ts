// What no comparison of one key shows: a reader's value is made of several keys and layers.
import type { Steps } from '@latchkey/scheduler/steps';
import { isFolder, keysAbove, MergedLayers, type LayerSetting } from './merge-layers.js';

/** A setting that readers must go on seeing as it is. A `value` is undefined if the key is deleted, also in a change. */
export type Guarded = LayerSetting & {
  /** The value that an edit has replaced, if it is known. Only the fields that differ from it are guarded. */
  readonly base?: unknown;
  /** A deleted key has left its file too, so it may get another value. */
  readonly isDropped?: boolean;
};

/** `by` has the changes that hide it. There are none if it was hidden before. */
export type Hidden<Item> = {
  readonly guarded: Item;
  readonly paths: readonly string[];
  readonly by: readonly LayerSetting[];
};

export type ChangedStack = {
  readonly namespaces: readonly string[];
  readonly settings: readonly LayerSetting[];
  readonly changes: readonly LayerSetting[];
};

type Views = Readonly<Record<'before' | 'after', MergedLayers<LayerSetting>>>;

const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other);

export function withChanges(settings: readonly LayerSetting[], changes: readonly LayerSetting[]): LayerSetting[] {
  const all = new Map([...settings, ...changes].map((each) => [`${each.namespace}/${each.key}`, each]));
  return [...all.values()].filter(({ value }) => value !== undefined);
}

/** The guarded settings that a reader of the stack does not see once the changes are stored. */
export function* hiddenSettings<Item extends Guarded>(
  stack: ChangedStack,
  all: readonly Item[],
): Steps<Hidden<Item>[]> {
  if (all.length === 0) return [];
  const views = yield* viewsOf(stack, stack.namespaces);
  const near = yield* changesNear(stack.changes);
  const [hidden, upTo] = [new Array<Hidden<Item>>(), new Map<string, Views>()];
  for (const guarded of all) {
    const { namespace, key, value, base } = guarded;
    let lost: readonly { readonly path: string; readonly wasSeen: boolean }[];
    if (value === undefined) {
      const layers = stack.namespaces.slice(0, stack.namespaces.indexOf(namespace) + 1);
      const own = upTo.get(namespace) ?? (yield* viewsOf(stack, layers));
      upTo.set(namespace, own);
      lost = lostDeletion(guarded, near(key), views, own);
    } else {
      const edited = editedFields([], base, value);
      lost = (edited.length > 0 ? edited : [[]]).flatMap((names) => {
        const path = [key, ...names].join('/');
        // No key can name a field that has a slash.
        const odd = names.findIndex((name) => name.includes('/'));
        const cut = odd < 0 ? names.length : odd;
        const seenIn = (view: Views['after']): boolean =>
          isSame(
            fieldAt(view.valueAt([key, ...names.slice(0, cut)].join('/')), names.slice(cut)),
            fieldAt(value, names),
          );
        return seenIn(views.after) ? [] : { path, wasSeen: seenIn(views.before) };
      });
    }
    const by = [...new Set(lost.flatMap(({ path, wasSeen }) => (wasSeen ? near(path) : [])))];
    if (lost.length > 0) hidden.push({ guarded, paths: lost.map(({ path }) => path), by: causesAmong(by, views) });
    yield;
  }
  return hidden;
}

/** Leaves out the changes that a later layer overrides, and the deletions, unless only those explain it. */
function causesAmong(changes: readonly LayerSetting[], { after }: Views): readonly LayerSetting[] {
  const standing = changes.filter((change) => after.sourcesOf(change.key)[0] === change);
  return standing.length > 0 ? standing : changes;
}

/** @param near the changes at, above and below the deleted key @param own without the layers after that of the deletion */
function lostDeletion(
  { namespace, key: path, base, isDropped }: Guarded,
  near: readonly LayerSetting[],
  views: Views,
  own: Views,
) {
  const [before, after] = [views.before.valueAt(path), views.after.valueAt(path)];
  const changes = new Set(near);
  // Its own namespace may give it no value, in any form. Another layer may give it no part of the old one.
  const isRefilled = views.after
    .sourcesOf(path)
    .some((each) => each.namespace === namespace && (each.key.length < path.length || changes.has(each)));
  const hasPart = (value: unknown, names: readonly string[]): boolean =>
    isSame(fieldAt(value, names), fieldAt(base, names));
  const isPartBack = editedFields([], undefined, base).some(
    (names) => hasPart(after, names) && !hasPart(before, names),
  );
  const isBack = isRefilled || isPartBack || isSame(after, base) || (base === undefined && before === undefined);
  if (after !== undefined && !isSame(before, after) && isBack) return [{ path, wasSeen: true }];
  if (isDropped === true || isSame(after, own.after.valueAt(path))) return [];
  return [{ path, wasSeen: isSame(before, own.before.valueAt(path)) }];
}

function* viewsOf({ settings, changes }: ChangedStack, layers: readonly string[]): Steps<Views> {
  const within = (list: readonly LayerSetting[]): LayerSetting[] =>
    list.filter(({ namespace }) => layers.includes(namespace));
  return {
    before: yield* MergedLayers.inSteps(within(settings), layers),
    after: yield* MergedLayers.inSteps(within(withChanges(settings, changes)), layers),
  };
}

/** Finds the changes at, above and below a path. */
function* changesNear(changes: readonly LayerSetting[]): Steps<(path: string) => readonly LayerSetting[]> {
  const [at, below] = [new Map<string, LayerSetting[]>(), new Map<string, LayerSetting[]>()];
  for (const change of changes) {
    if (at.get(change.key)?.push(change) === undefined) at.set(change.key, [change]);
    for (const above of keysAbove(change.key))
      if (below.get(above)?.push(change) === undefined) below.set(above, [change]);
    yield 1;
  }
  return (path) => [...keysAbove(path), path].flatMap((key) => at.get(key) ?? []).concat(below.get(path) ?? []);
}

const fieldAt = (value: unknown, names: readonly string[]): unknown =>
  names.reduce((each, name) => (isFolder(each) && Object.hasOwn(each, name) ? each[name] : undefined), value);

/** The innermost fields in which a value differs from its base. */
function editedFields(path: readonly string[], base: unknown, value: unknown): readonly (readonly string[])[] {
  if (isSame(base, value)) return [];
  const names = isFolder(value) ? Object.keys({ ...(isFolder(base) && base), ...value }) : [];
  if (names.length === 0) return [path];
  return names.flatMap((name) => editedFields([...path, name], fieldAt(base, [name]), fieldAt(value, [name])));
}

/** Whether `--overwrite` covers a key. `needs` is the least that it must name. */
export function isOverwritten(
  overwrite: true | ReadonlySet<string>,
  key: string,
  needs: 'nothing' | 'folder' | 'key',
): boolean {
  if (overwrite === true) return needs === 'nothing';
  return overwrite.has(key) || (needs !== 'key' && keysAbove(key).some((above) => overwrite.has(above)));
}
