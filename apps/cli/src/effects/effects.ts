import { isDeepStrictEqual } from 'node:util';
import { isFolder, keysAbove, SecretNames } from '@latchkey/config/rules';
import { SECRET_MASK, type ConfigDifference, type Latchkey } from '@latchkey/sdk';
import { printable } from '../output/printable.js';
import { hasMask, isWithin, readFleet, reads, viewOf, type Changes, type Fleet, type Stack } from './fleet.js';
import { differingParts, partText, reorderedParts, shortJson, type Part } from './value-parts.js';

/** What a change means for the instances of one name. Where `before` equals `after`, another layer hides the change. */
export type Effect = Part & {
  readonly service: string;
  /** The layer that the value then comes from; null if none has it. */
  readonly namespace: string | null;
  readonly previousNamespace: string | null;
  /** The service's layers. */
  readonly namespaces: readonly string[];
  /** The layer whose null at this path leaves the keys below it in force. */
  readonly nullIn?: string;
};

export type Effects = {
  readonly effects: readonly Effect[];
  /** By service, the layers that the caller may not read. Such a service has no effects, because they could be wrong. */
  readonly hiddenLayers: readonly { readonly service: string; readonly namespaces: readonly string[] }[];
};

export function effectsOf(fleet: Fleet, changes: Changes): Effects {
  const touched = fleet.stacks.filter(({ namespaces }) => namespaces.some((each) => changes.get(each)?.length));
  const hiddenOf = ({ namespaces }: Stack): readonly string[] => namespaces.filter((each) => !fleet.layers.has(each));
  return {
    effects: touched.filter((each) => hiddenOf(each).length === 0).flatMap((each) => ofStack(fleet, each, changes)),
    hiddenLayers: touched
      .filter((stack) => hiddenOf(stack).length > 0)
      .flatMap((stack) => servicesOf(stack).map((service) => ({ service, namespaces: hiddenOf(stack) }))),
  };
}

/** The effects of a change of one namespace, which may be far larger than the change. */
export async function readEffects(
  latchkey: Latchkey,
  namespace: string,
  list: readonly ConfigDifference[],
): Promise<Effects> {
  const keys = list.map(({ key }) => key);
  const changes = new Map([[namespace, list]]);
  const near = effectsOf(await readFleet(latchkey, [namespace], keys), changes);
  // A value that the diff does not show may be a plain copy of a secret, whose key can be anywhere in the layers.
  const shown = new Map(
    list.flatMap(({ key, before, after }) => differingParts(key, before, after)).map((part) => [part.path, part]),
  );
  const isInDiff = ({ path, before, after }: Effect): boolean =>
    [before, after].every(
      (value) =>
        value === undefined ||
        [shown.get(path)?.before, shown.get(path)?.after].some((each) => isDeepStrictEqual(each, value)),
    );
  return near.effects.every(isInDiff) ? near : effectsOf(await readFleet(latchkey, [namespace]), changes);
}

const servicesOf = ({ readers }: Stack): readonly string[] => [...new Set(readers.map(({ name }) => name))];

function ofStack(fleet: Fleet, stack: Stack, changes: Changes): readonly Effect[] {
  const { namespaces, readers } = stack;
  const [old, now] = [viewOf(fleet, namespaces, new Map()), viewOf(fleet, namespaces, changes)];
  const changed = namespaces.flatMap((namespace) => changes.get(namespace) ?? []);
  const secrets = new Set(changed.filter(({ secret, storedPlain }) => secret && !storedPlain).map(({ key }) => key));
  const stored = namespaces.flatMap((namespace) => fleet.layers.get(namespace) ?? []);
  // The node has masked the changes, but a plain copy of a secret may come to light in another layer.
  const secretKeys = [...secrets, ...stored.filter(({ secret }) => secret).map(({ key }) => key)];
  const names = new SecretNames(secretKeys);
  const shown = (key: string, value: unknown): unknown =>
    secretKeys.length === 0 ? value : names.maskedAtOnce(key, value);
  const parts = new Map<string, Omit<Effect, 'service'>>();
  // A key below a value that has no fields replaces all of it.
  const hasNoFields = (key: string): boolean => old.hasPlainValueAt(key) || now.hasPlainValueAt(key);
  for (const key of new Set(changed.map((change) => keysAbove(change.key).find(hasNoFields) ?? change.key))) {
    const before = shown(key, old.valueAt(key));
    const after = shown(key, now.valueAt(key));
    const differing = differingParts(key, before, after).concat(reorderedParts(key, before, after));
    // The mask hides whether a secret changes.
    if (differing.length === 0 && after !== undefined && !hasMask(after)) differing.push({ path: key, before, after });
    if (secretKeys.length > 0)
      differing.push(...maskedParts(key, [old.valueAt(key), now.valueAt(key)], [before, after]));
    // Both sides may have come masked. The plain settings that they are made of then tell of the change.
    const plainIn = (view: typeof old): unknown => view.sourcesOf(key).filter(({ secret }) => !secret);
    if (differing.length === 0 && after !== undefined && !isDeepStrictEqual(plainIn(old), plainIn(now)))
      differing.push({ path: key, before, after });
    for (const part of differing) {
      const { path } = part;
      const namespace = after === undefined ? null : (now.namespaceAt(path) ?? now.namespaceAt(key) ?? null);
      const previousNamespace = old.namespaceAt(path) ?? old.namespaceAt(key) ?? null;
      const blank =
        isFolder(part.after) && now.sourcesOf(path).find((each) => each.key === path && each.value === null);
      // A list can lose one item and gain another at the same index.
      parts.set(`${part.after === undefined ? '-' : '+'}${path}`, {
        path,
        before: part.before,
        after: part.after,
        namespace,
        previousNamespace,
        namespaces,
        ...(blank && { nullIn: blank.namespace }),
      });
    }
  }
  return servicesOf(stack).flatMap((service) => {
    const own = [...new Map(readers.filter(({ name }) => name === service).map((each) => [each.path, each])).values()];
    return [...parts.values()]
      .filter(({ path }) => own.some((each) => reads(each, path)))
      .map((part) => ({ service, ...part }));
  });
}

/** The plain values that change behind a mask, which they have because they are named like a secret. */
function maskedParts(path: string, plain: readonly unknown[], shown: readonly unknown[]): readonly Part[] {
  const [before, after] = shown;
  if (isDeepStrictEqual(plain[0], plain[1])) return [];
  if (before === SECRET_MASK && after === SECRET_MASK) return [{ path, before, after }];
  const fieldOf = (values: readonly unknown[], name: string): unknown[] => values.map((each) => Object(each)[name]);
  const names = typeof before === 'object' && before !== null ? Object.keys(before) : [];
  return names.flatMap((name) => maskedParts(`${path}/${name}`, fieldOf(plain, name), fieldOf(shown, name)));
}

/** Whether the service loses a value, or gets it from an earlier layer than before. */
export const isFallback = ({ after, namespace, previousNamespace, namespaces }: Effect): boolean =>
  after === undefined || namespaces.indexOf(namespace ?? '') < namespaces.indexOf(previousNamespace ?? '');

export function effectText(effect: Effect): string {
  const { path, before, after, namespace, namespaces, nullIn } = effect;
  const isSame = differingParts(path, before, after).length === 0 && !hasMask(after);
  const isReordered = isFolder(before) && isFolder(after) && JSON.stringify(before) !== JSON.stringify(after);
  const order = (value: unknown): string => shortJson(Object.keys(Object(value)));
  const change = isReordered
    ? `${printable(path)}: order ${order(before)} → ${order(after)}`
    : isSame
      ? `${printable(path)}: stays ${shortJson(after)}`
      : partText(effect);
  const source = namespace === null || namespaces.length === 1 ? '' : `, from ${printable(namespace)}`;
  const note =
    nullIn === undefined ? '' : `; the null in ${printable(nullIn)} removes nothing below it, so override each key`;
  return change + source + note;
}

export const overlap = (one: string, other: string): boolean => isWithin(one, other) || isWithin(other, one);
