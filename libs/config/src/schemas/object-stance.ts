import { localReference, targetOf } from './local-reference.js';
import { isObject } from './metered-schema.js';

/** What a schema says of objects. It `wants` one if it describes nothing else but null, and `allows` one among other types. */
export type ObjectStance = 'silent' | 'allows' | 'wants';

type Schema = Record<string, unknown>;

const OBJECT_KEYWORDS = ['properties', 'required', 'patternProperties', 'additionalProperties'];

export const strongestStance = (stances: readonly ObjectStance[]): ObjectStance =>
  stances.includes('wants') ? 'wants' : stances.includes('allows') ? 'allows' : 'silent';

/** Reads the keywords only. Whether a given object is valid is for the validator to say. */
export function objectStance(root: unknown): ObjectStance {
  const known = new Map<Schema, ObjectStance>();
  const stanceOf = (schema: unknown): ObjectStance => {
    if (!isObject(schema)) return 'silent';
    if (!known.has(schema)) {
      // Ends a cycle of references.
      known.set(schema, 'silent');
      known.set(schema, ownStance(schema) ?? impliedStance(schema));
    }
    return known.get(schema) ?? 'silent';
  };
  const impliedStance = (schema: Schema): ObjectStance =>
    strongestStance([
      OBJECT_KEYWORDS.some((keyword) => keyword in schema) ? 'wants' : 'silent',
      ...[schema['$ref'], schema['$dynamicRef']].map((reference) => stanceOf(resolve(root, reference))),
      ...listOf(schema['allOf']).map(stanceOf),
      ...[schema['anyOf'], schema['oneOf'], [schema['then'], schema['else']]].map((choices) =>
        stanceOfChoices(listOf(choices).flatMap((choice) => (isOnlyNull(choice) ? [] : [stanceOf(choice)]))),
      ),
    ]);
  return stanceOf(root);
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const isOnlyNull = (schema: unknown): boolean => isObject(schema) && typesOf(schema)?.length === 0;

function stanceOfChoices(stances: readonly ObjectStance[]): ObjectStance {
  if (stances.every((stance) => stance === 'silent')) return 'silent';
  return stances.every((stance) => stance === 'wants') ? 'wants' : 'allows';
}

function ownStance(schema: Schema): ObjectStance | undefined {
  const stances = typesOf(schema)?.map((type): ObjectStance => (type === 'object' ? 'wants' : 'silent'));
  return stances === undefined ? undefined : stanceOfChoices(stances);
}

/** The types other than null that the schema itself lists; undefined if it has no list. */
function typesOf(schema: Schema): readonly unknown[] | undefined {
  const values = 'const' in schema ? [schema['const']] : schema['enum'];
  if (Array.isArray(values))
    return values.filter((value) => value !== null).map((value) => (Array.isArray(value) ? 'array' : typeof value));
  return 'type' in schema ? [schema['type']].flat().filter((type) => type !== 'null') : undefined;
}

export function resolve(root: unknown, reference: unknown): unknown {
  if (typeof reference !== 'string' || !isObject(root)) return undefined;
  const [anchor = '', ...names] = targetOf(localReference(reference, root['$id'])).split('/');
  if (anchor !== '#') return anchored(root, anchor.slice(1));
  return names.reduce<unknown>(
    (schema, name) => (isObject(schema) ? schema[name.replaceAll('~1', '/').replaceAll('~0', '~')] : undefined),
    root,
  );
}

function anchored(schema: unknown, name: string): unknown {
  if (!isObject(schema)) return undefined;
  if (schema['$anchor'] === name || schema['$dynamicAnchor'] === name) return schema;
  return Object.values(schema).reduce<unknown>((found, child) => found ?? anchored(child, name), undefined);
}
