/** The type of a JSON value, in the words that the page uses. */
export type ValueType = 'text' | 'number' | 'boolean' | 'null' | 'list' | 'object';

/** `path` is a JSON Pointer into the value; empty for the value itself. */
export type TypeChange = { readonly path: string; readonly from: ValueType; readonly to: ValueType };

/** The node stores no value that is nested more deeply. */
const MAX_DEPTH = 100;

export function typeOf(value: unknown): ValueType {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'list';
  if (typeof value === 'string') return 'text';
  if (typeof value === 'number') return 'number';
  return typeof value === 'boolean' ? 'boolean' : 'object';
}

/** Undefined unless the text is JSON. */
export function parsed(json: string | null): unknown {
  try {
    return json === null ? undefined : JSON.parse(json);
  } catch {
    return undefined;
  }
}

const fieldsOf = (value: unknown): ReadonlyMap<string, unknown> =>
  new Map(typeof value === 'object' && value !== null ? Object.entries(value) : []);

/** The value, or those of its fields and items, whose type differs. Undefined and null have no type to keep. */
export function typeChanges(before: unknown, after: unknown, path = '', depth = 0): readonly TypeChange[] {
  if (before === undefined || before === null || after === undefined || depth > MAX_DEPTH) return [];
  const [from, to] = [typeOf(before), typeOf(after)];
  if (from !== to) return [{ path, from, to }];
  const fields = fieldsOf(after);
  return [...fieldsOf(before)].flatMap(([name, field]) =>
    typeChanges(field, fields.get(name), `${path}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`, depth + 1),
  );
}

/** The order of an object's fields does not count. */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (typeOf(one) !== typeOf(other)) return false;
  if (typeof one !== 'object' || typeof other !== 'object' || one === null) return one === other;
  const [fields, others] = [fieldsOf(one), fieldsOf(other)];
  return fields.size === others.size && [...fields].every(([name, field]) => isSameValue(field, others.get(name)));
}
