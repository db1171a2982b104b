// The four laws of a sync. Each yields what an observed sync has done against it.
import { FILES, isValid, LAYERS, NAMESPACES, SERVICES, shareService, SOURCES } from './company.js';
import type { Folder, Namespace, Service, Source } from './company.js';
import { planTellsAll } from './reader-side.js';
import { changedKeys, isSame, isTree, keysOf, merged, overlap, show, textsIn, valueAt } from './settings.js';
import type { Json, Keys, Tree } from './settings.js';
import type { Answer } from './stage.js';
import type { Commit, HandEdit } from './steps.js';

export type State = {
  readonly stored: Readonly<Record<Namespace, Keys>>;
  /** By `namespace/key`. */
  readonly revisions: ReadonlyMap<string, number>;
  readonly seen: Readonly<Record<Service, Tree>>;
};
export type Observed = Pick<Commit, 'source' | 'options'> & {
  readonly folder: Folder;
  /** What each source had last synced, and the hand edits that stood, before this sync. */
  readonly synced: Readonly<Record<Source, Folder>>;
  readonly edits: readonly HandEdit[];
  readonly before: State;
  readonly after: State;
  readonly plan: Answer;
  readonly sync: Answer;
  readonly applied: Readonly<Record<Service, readonly Tree[]>>;
  readonly validated: Readonly<Record<Service, readonly Tree[]>>;
};
export type Violation = readonly [rule: string, detail: string];

export const REFUSED = 10;

export function* violationsOf(observed: Observed): Generator<Violation> {
  yield* allOrNothing(observed);
  if (observed.sync.code === 0) {
    yield* keepsOtherSources(observed);
    yield* keepsHandEdits(observed);
    yield* filesDecide(observed);
  }
  yield* planTellsAll(observed);
  yield* refusesWithEvidence(observed);
  yield* revealsNothing(observed);
}

export const viewOf = (stored: State['stored'], service: Service): Tree =>
  merged(LAYERS[service].map((namespace) => stored[namespace]));

/** Whether the file has come to say what a person has set or deleted. */
export function isAdopted({ type, namespace, key, value }: HandEdit, old: Folder, folder: Folder): boolean {
  const [was, is] = [old, folder].map((each) => valueAt(each[namespace], key.split('/')));
  return type === 'hand' && isSame(is, value) && (value !== undefined || was !== undefined);
}

const keysOfOthers = ({ synced, source }: Observed, namespace: Namespace): Keys =>
  new Map(SOURCES.flatMap((each) => (each === source ? [] : [...keysOf(synced[each][namespace])])));

const isEdited = ({ edits }: Observed, namespace: Namespace, key: string): boolean =>
  edits.some((edit) => edit.namespace === namespace && overlap(edit.key, key));

function* allOrNothing({ before, after, sync, applied, validated }: Observed): Generator<Violation> {
  const changed = NAMESPACES.flatMap((namespace) =>
    changedKeys(before.stored[namespace], after.stored[namespace]).map((key) => `${namespace}/${key}`),
  );
  if (sync.code !== 0 && changed.length > 0) yield ['1: a failed sync has written', changed.join()];
  if (new Set(changed.flatMap((key) => after.revisions.get(key) ?? [])).size > 1)
    yield ['1: several revisions', changed.join()];
  for (const service of SERVICES) {
    const ends = [before, after].map(({ stored }) => show(viewOf(stored, service)));
    const others = (values: readonly Tree[]): string[] =>
      [...new Set(values.map(show))].filter((each) => !ends.includes(each));
    for (const value of others(applied[service])) yield ['1: a state in between is applied', `${service}: ${value}`];
    // The end state of a refused sync is never stored.
    if (others(validated[service]).length > Number(sync.code !== 0))
      yield ['1: a state in between is checked', `${service}: ${others(validated[service]).join(', ')}`];
  }
}

function* filesDecide(observed: Observed): Generator<Violation> {
  const { folder, after, edits, options } = observed;
  for (const namespace of NAMESPACES) {
    const own = keysOf(folder[namespace]);
    const [wanted, stored] = [new Map([...keysOfOthers(observed, namespace), ...own]), after.stored[namespace]];
    for (const key of changedKeys(wanted, stored)) {
      const staying =
        options.includes('overwrite') && own.has(key) ? edits.filter(({ type }) => type === 'secret') : edits;
      if (isEdited({ ...observed, edits: staying }, namespace, key)) continue;
      yield [
        '2: a key differs from the files',
        `${namespace}/${key} is ${show(stored.get(key))}, not ${show(wanted.get(key))}`,
      ];
    }
  }
  for (const service of SERVICES) {
    const [seen, wanted] = [after.seen[service], viewOf(after.stored, service)];
    if (!isSame(seen, wanted))
      yield ['2: a service lacks what is stored', `${service} has ${show(seen)}, not ${show(wanted)}`];
  }
}

/** A later layer may override another source's key, so only the key's own namespace is compared. */
function* keepsOtherSources(observed: Observed): Generator<Violation> {
  for (const namespace of NAMESPACES)
    for (const [key, value] of keysOfOthers(observed, namespace)) {
      const [was, is] = [observed.before, observed.after].map(({ stored }) =>
        valueAt(merged([stored[namespace]]), key.split('/')),
      );
      if (isSame(was, value) && !holds(is, value))
        yield ["3: another source's key is changed", `${namespace}/${key} is ${show(is)}`];
    }
}

/** Fields may be added to a map, and to null, which stands for a blank section. */
function holds(seen: Json | undefined, value: Json | undefined): boolean {
  if (!isTree(seen) || (value !== null && !isTree(value))) return isSame(seen, value);
  return Object.entries(value ?? {}).every(([name, field]) => holds(seen[name], field));
}

function* keepsHandEdits({ edits, synced, source, folder, options, before, after }: Observed): Generator<Violation> {
  for (const edit of edits) {
    const { type, namespace, key, value } = edit;
    const givesWay = type === 'hand' && options.includes('overwrite');
    if (isAdopted(edit, synced[source], folder) || (givesWay && namespace in folder)) continue;
    const what = type === 'secret' ? 'a secret' : 'a hand edit';
    if (!isSame(after.stored[namespace].get(key), value)) yield [`3: ${what} is reverted`, `${namespace}/${key}`];
    const [was, is] = [before, after].map(({ stored }) => valueAt(merged([stored[namespace]]), key.split('/')));
    if (value === undefined && was === undefined && is !== undefined)
      yield ['3: a deleted value is back', `${namespace}/${key} is ${show(is)}`];
    if (givesWay || value === undefined) continue;
    for (const service of SERVICES.filter((each) => LAYERS[each].includes(namespace)))
      // Each text is unique, so a service that has it has it from this edit.
      for (const text of textsIn(value))
        if (
          textsIn(before.seen[service]).includes(text) &&
          !textsIn(after.seen[service]).includes(text) &&
          !textsIn(synced).includes(text)
        )
          yield [`3: ${what} is hidden`, `${service} loses ${text} of ${namespace}/${key}`];
  }
}

/** Why a sync of these files may be refused; null if nothing speaks against it. */
export function evidenceOf(observed: Observed): string | null {
  const { source, synced, folder, edits, before, options } = observed;
  const changes = FILES[source].flatMap((namespace) => {
    const [old, now] = [keysOf(synced[source][namespace]), keysOf(folder[namespace])];
    const overwritten = options.includes('overwrite')
      ? [...now.keys()].filter((key) => isEdited(observed, namespace, key))
      : [];
    return [...changedKeys(old, now), ...overwritten].map((key) => ({
      namespace,
      key,
      old: old.get(key),
      value: now.get(key),
    }));
  });
  const end = { ...before.stored };
  for (const { namespace, key, value } of changes) {
    const edit = edits.find((each) => shareService(each.namespace, namespace) && overlap(each.key, key));
    if (edit !== undefined) return edit.type;
    if (value !== undefined && [...keysOfOthers(observed, namespace).keys()].some((each) => overlap(each, key)))
      return 'source';
    const rest = [...end[namespace]].filter(([each]) => each !== key);
    end[namespace] = new Map(value === undefined ? rest : [...rest, [key, value]]);
  }
  if (SERVICES.some((service) => !isValid(service, viewOf(end, service)))) return 'invalid';
  // Only `timeout` has a default, and only `smtp/timeout` resembles it.
  const isRenamed = changes.some((gone) =>
    changes.some(
      (come) =>
        gone.value === undefined &&
        come.old === undefined &&
        gone.key !== come.key &&
        [gone, come].every(({ key }) => key.endsWith('timeout')) &&
        shareService(gone.namespace, come.namespace),
    ),
  );
  return isRenamed ? 'misspelling' : null;
}

function* refusesWithEvidence(observed: Observed): Generator<Violation> {
  const { code } = observed.sync;
  if (code !== 0 && code !== REFUSED) yield ['4: the sync fails', `with ${code}`];
  if (code === REFUSED && evidenceOf(observed) === null) yield ['4: a refusal has no evidence', ''];
}

function* revealsNothing({ plan, sync, options, source, folder, synced, before }: Observed): Generator<Violation> {
  const output = plan.text + sync.text;
  if (output.includes('secret-v')) yield ['a secret is shown', ''];
  if (!options.includes('narrow')) return;
  const known = textsIn([
    folder,
    synced[source],
    NAMESPACES.filter((each) => each in folder).map((each) => [
      [...before.stored[each]],
      SOURCES.map((other) => synced[other][each]),
    ]),
  ]);
  for (const text of textsIn(output)) if (!known.includes(text)) yield ['an unreadable value is shown', text];
}
