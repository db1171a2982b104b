// Two repositories, which share one namespace, and two services, which share another.
import { valueAt, type Tree } from './settings.js';

export const NAMESPACES = ['base', 'region', 'orders', 'mail', 'vars'] as const;
export type Namespace = (typeof NAMESPACES)[number];
/** Its file is `vars.env`. The others are YAML. */
export const ENV_NAMESPACE: Namespace = 'vars';

export const SOURCES = ['platform', 'shop'] as const;
export type Source = (typeof SOURCES)[number];
export type Folder = Readonly<Partial<Record<Namespace, Tree>>>;
export const FILES: Readonly<Record<Source, readonly Namespace[]>> = {
  platform: ['base', 'region', 'mail', 'vars'],
  shop: ['region', 'orders'],
};

export const SERVICES = ['orders', 'mail'] as const;
export type Service = (typeof SERVICES)[number];
export const LAYERS: Readonly<Record<Service, readonly Namespace[]>> = {
  orders: ['base', 'region', 'orders'],
  mail: ['base', 'mail', 'vars'],
};

export const shareService = (one: Namespace, other: Namespace): boolean =>
  SERVICES.some((service) => LAYERS[service].includes(one) && LAYERS[service].includes(other));

/** `orders` requires `max`, and both fields of `cache` or neither. */
export function isValid(service: Service, value: Tree): boolean {
  const has = (...path: string[]): boolean => valueAt(value, path) !== undefined;
  return service !== 'orders' || (has('max') && has('cache', 'ttl') === has('cache', 'url'));
}

export function recordOf<Name extends string, Value>(
  names: readonly Name[],
  valueOf: (name: Name) => Value,
): Record<Name, Value> {
  // `fromEntries` forgets the names.
  return Object.fromEntries(names.map((name) => [name, valueOf(name)])) as Record<Name, Value>;
}
