// The fourth law, checked against the values that the running services hold before and after a sync.
import { LAYERS, NAMESPACES, SERVICES, SOURCES, type Namespace, type Service } from './company.js';
import type { Observed, Violation } from './laws.js';
import {
  changedKeys,
  differences,
  isSame,
  isTree,
  isWithin,
  keysOf,
  overlap,
  show,
  textsIn,
  valueAt,
} from './settings.js';
import type { Json, Path } from './settings.js';

type Effect = { readonly service: string; readonly path: string; readonly before?: Json; readonly after?: Json };
type Plan = {
  readonly effects: readonly Effect[];
  readonly hiddenLayers: readonly { readonly service: string }[];
  readonly shadowed: readonly { readonly path: string }[];
  readonly layerEdits: readonly { readonly path: string }[];
  readonly overriding: readonly string[];
};

const MASK = '********';

export function* planTellsAll(observed: Observed): Generator<Violation> {
  const {
    plan: { code, stdout },
    sync,
    options,
  } = observed;
  if (code !== sync.code) yield ['4: the plan ends otherwise', `${code}, and the sync with ${sync.code}`];
  if (code !== 0 || sync.code !== 0) return;
  const plan: Plan = JSON.parse(stdout);
  for (const service of SERVICES) {
    if (options.includes('narrow') && plan.hiddenLayers.some((each) => each.service === service)) continue;
    const effects = plan.effects.filter((each) => each.service === service);
    yield* omitsNothing(observed, service, effects);
    yield* inventsNothing(observed, service, effects);
  }
  for (const namespace of NAMESPACES) yield* namesValuesWithoutEffect(observed, namespace, plan);
  yield* namesOverrides(observed, plan);
}

function* omitsNothing(
  { before, after, edits }: Observed,
  service: Service,
  own: readonly Effect[],
): Generator<Violation> {
  const [old, now] = [before.seen[service], after.seen[service]];
  for (const path of differences(old, now)) {
    const [was, is] = [valueAt(old, path), valueAt(now, path)];
    const isMasked = edits.some(({ type, key }) => type === 'secret' && overlap(key, path.join('/')));
    // Items of a list, and the order of a map, may be told in parts.
    const isInParts = [Array.isArray, isTree].some((isKind) => isKind(was) && isKind(is));
    const isTold = own.some((effect) =>
      isMasked || isInParts ? overlap(effect.path, path.join('/')) : tells(effect, path, [was, is]),
    );
    if (!isTold) yield ['4: the plan omits a change', `${service} sees ${path.join('/')}: ${show(was)} → ${show(is)}`];
  }
}

function tells(effect: Effect, path: Path, sides: readonly (Json | undefined)[]): boolean {
  const depth = path.findIndex((_, at) => path.slice(0, at + 1).join('/') === effect.path) + 1;
  const told = [effect.before, effect.after].map((side) => valueAt(side, path.slice(depth)));
  return depth > 0 && told.every((side, at) => isSame(side, sides[at]) || side === MASK);
}

function* inventsNothing(
  { before, after }: Observed,
  service: Service,
  effects: readonly Effect[],
): Generator<Violation> {
  for (const effect of effects)
    for (const [told, { seen }] of [
      [effect.before, before],
      [effect.after, after],
    ] as const)
      if (!hasAt(seen[service], effect.path, told))
        yield ['4: the plan tells what a service does not see', `${show(effect)}, but it has ${show(seen[service])}`];
}

/** A name may have a slash. An item that leaves or joins a list shifts the others, so its index may be taken. */
function hasAt(value: Json | undefined, path: string, told: Json | undefined): boolean {
  const fields: [string, Json][] = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  const [name, field] = fields.find(([each]) => `${path}/`.startsWith(`${each}/`)) ?? [];
  if (name === undefined) return told === undefined;
  if (name !== path) return hasAt(field, path.slice(name.length + 1), told);
  return isSame(maskedLike(told, field), told) || (Array.isArray(value) && told === undefined);
}

function maskedLike(told: unknown, value: unknown): unknown {
  if (told === MASK && value !== undefined) return MASK;
  if (Array.isArray(value)) return value.map((item, at) => maskedLike(Object(told)[at], item));
  if (!isTree(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, maskedLike(Object(told)[name], field)]),
  );
}

/** A text is drawn once, so a service that has it has it from this key, unless a step has copied it. */
function* namesValuesWithoutEffect(
  { before, after }: Observed,
  namespace: Namespace,
  { shadowed }: Plan,
): Generator<Violation> {
  const seen = textsIn(SERVICES.filter((each) => LAYERS[each].includes(namespace)).map((each) => after.seen[each]));
  const stored = textsIn(NAMESPACES.map((each) => [...after.stored[each]]));
  const [old, now] = [before.stored[namespace], after.stored[namespace]];
  const written = changedKeys(old, now).flatMap((key) =>
    differences(old.get(key), now.get(key)).map((names) => ({
      path: [namespace, key, ...names].join('/'),
      value: valueAt(now.get(key), names),
    })),
  );
  for (const { path, value } of written) {
    const texts = isTree(value) ? [] : textsIn(value);
    if (texts.length === 0 || texts.some((text) => stored.indexOf(text) !== stored.lastIndexOf(text))) continue;
    const hasEffect = texts.some((text) => seen.includes(text));
    const isNamed = shadowed.some((each) => isWithin(path, each.path));
    if (!hasEffect && !isNamed) yield ['4: a value without effect is not named', path];
    if (hasEffect && isNamed) yield ['4: a value is said to have no effect', path];
  }
}

/** Both repositories must hear of a key that is in no file, and that a service gets instead of a file's. */
function* namesOverrides({ edits, synced, source, folder, after }: Observed, plan: Plan): Generator<Violation> {
  const folders = SOURCES.map((each) => (each === source ? folder : synced[each]));
  const keysIn = (namespace: Namespace): string[] => folders.flatMap((each) => [...keysOf(each[namespace]).keys()]);
  const named = [...plan.overriding, ...plan.layerEdits.map(({ path }) => path)];
  for (const { type, namespace, key, value } of edits) {
    if (type !== 'hand' || textsIn(value).length === 0 || keysIn(namespace).some((each) => overlap(each, key)))
      continue;
    const isOverridden = (layer: Namespace): boolean =>
      (layer in folder || namespace in folder) &&
      keysIn(layer).includes(key) &&
      !edits.some((each) => each.namespace === layer && each.key === key);
    const overrides = SERVICES.some(
      (service) =>
        LAYERS[service].slice(0, Math.max(0, LAYERS[service].indexOf(namespace))).some(isOverridden) &&
        isSame(valueAt(after.seen[service], key.split('/')), value),
    );
    if (overrides && !named.includes(`${namespace}/${key}`))
      yield ['4: an override is not named', `${namespace}/${key}`];
  }
}
