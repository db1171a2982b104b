import { variableName } from '@latchkey/config/rules';
import type { Changes, Fleet } from '../../effects/fleet.js';

/** Different keys of a service's layers, as `namespace/key`, that have one variable name. */
export type VariableClash = { readonly name: string; readonly paths: readonly string[] };

type Key = { readonly namespace: string; readonly key: string; readonly isNew: boolean };

/** The clashes that new keys cause between layers. The node warns of those within a file. */
export function variableClashes({ stacks, layers }: Fleet, changes: Changes): readonly VariableClash[] {
  const clashes = new Map<string, VariableClash>();
  for (const { namespaces } of stacks) {
    if (!namespaces.some((each) => changes.get(each)?.some(({ type }) => type === 'added'))) continue;
    const groups = new Map<string, Key[]>();
    for (const namespace of namespaces) {
      const types = new Map(changes.get(namespace)?.map(({ key, type }) => [key, type]));
      for (const key of new Set([...(layers.get(namespace) ?? []).map((each) => each.key), ...types.keys()])) {
        const [name, entry] = [variableName(key), { namespace, key, isNew: types.get(key) === 'added' }];
        if (types.get(key) !== 'removed' && groups.get(name)?.push(entry) === undefined) groups.set(name, [entry]);
      }
    }
    for (const [name, keys] of groups) {
      if (!keys.some((one) => one.isNew && keys.some((other) => isClash(one, other)))) continue;
      const paths = keys.map(({ namespace, key }) => `${namespace}/${key}`);
      clashes.set(paths.join(), { name, paths });
    }
  }
  return [...clashes.values()];
}

/** `config exec` keeps two valid names apart, such as `HTTP_PROXY` and `http_proxy`. */
const isClash = (one: Key, other: Key): boolean =>
  one.namespace !== other.namespace && one.key !== other.key && /\W/.test(one.key + other.key);
