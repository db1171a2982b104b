import { fixedStartOf } from './name-template.js';

const PATTERNS = new WeakMap<object, readonly string[]>();

/** Remembers what a class locks. A function, or a template that starts with a placeholder, could give any name. */
export function declareLocks(prototype: object, names: unknown): void {
  const patterns = [names].flat().flatMap((template) => {
    const start = typeof template === 'string' ? fixedStartOf(template) : '';
    return start === '' ? [] : start === template ? start : `${start}*`;
  });
  PATTERNS.set(prototype, [...(PATTERNS.get(prototype) ?? []), ...patterns]);
}

/** The names that an object's methods lock, as the patterns of grants. */
export const declaredLocks = (object: object | null): readonly string[] =>
  object === null ? [] : [...(PATTERNS.get(object) ?? []), ...declaredLocks(Object.getPrototypeOf(object))];
