import { isDeepStrictEqual } from 'node:util';
import { servicesAt, viewOf, type Fleet } from '../../effects/fleet.js';
import { changesOf, type Step } from './write-order.js';

export type MixedMap = { readonly path: string; readonly services: readonly string[] };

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
