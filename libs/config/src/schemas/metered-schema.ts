import { localReference, pointerBelow, targetOf } from './local-reference.js';

/** A schema that cannot be used. The message names the cause. */
export class SchemaError extends Error {
  override readonly name = 'SchemaError';
}

/** Added to every subschema, to charge its evaluation to the budget. */
export const COST_KEYWORD = 'latchkeyCost';
/** `comparedValues`: objects and arrays of `const` and `enum`, each of which may be compared with the whole value. */
export type Cost = { readonly steps: number; readonly comparedValues: number; readonly hasContains: boolean };
/** Takes the lists of names out of `dependencies`, which leaves the subschemas to Ajv. */
export const DEPENDENT_NAMES_KEYWORD = 'latchkeyDependentNames';

type Schema = Record<string, unknown>;
export type KeywordPlace = { readonly schema: Schema; readonly keyword: string; readonly pointer: string };
type KeywordCheck = (place: KeywordPlace) => string | undefined;

export const MAX_SUBSCHEMAS = 500;
export const MAX_DEPTH = 32;
const STEPS_PER_SUBSCHEMA = 5;
/** Ajv collects the errors of every alternative that fails. */
const STEPS_PER_CHOICE = 100;
const REFERENCE_KEYWORD = /^\$(ref|dynamicRef|recursiveRef)$/;
const ANCHOR_KEYWORD = /^\$(anchor|dynamicAnchor)$/;
const DATA_KEYWORDS = new Set(['const', 'enum', 'dependentRequired']);
const FLAG_KEYWORDS = new Set(['uniqueItems', 'nullable', '$recursiveAnchor']);
const MAP_KEYWORDS = new Set([
  'properties',
  'patternProperties',
  'dependentSchemas',
  'dependencies',
  '$defs',
  'definitions',
]);
/** With `$async`, Ajv would return a promise, which passes for valid. */
const DROPPED_KEYWORDS = new Set(['$async', '$schema', '$id', 'default', 'examples', DEPENDENT_NAMES_KEYWORD]);

export const isObject = (value: unknown): value is Schema => typeof value === 'object' && value !== null;

/**
 * Copies a schema with `COST_KEYWORD` in each subschema, and checks that no reference leads anywhere else.
 * @param isKeyword whether the dialect gives a name a meaning
 * @param whyRefused is asked about each keyword of each subschema
 * @throws SchemaError
 */
export function meteredSchema(root: unknown, isKeyword: (name: string) => boolean, whyRefused?: KeywordCheck): unknown {
  const copier = new SchemaCopier(root, isKeyword, whyRefused);
  const metered = copier.copy(root, '#', 0);
  copier.resolveDynamicReferences();
  const { references, targets } = copier;
  const foreign = references.find((reference) => !targets.has(reference) && !targets.has(targetOf(reference)));
  if (foreign === undefined) return metered;
  const advice = foreign.startsWith('#') ? '' : '; remote references are not supported';
  throw new SchemaError(`$ref ${JSON.stringify(foreign)} is not a subschema of this schema${advice}`);
}

class SchemaCopier {
  readonly targets = new Set<string>();
  readonly references: string[] = [];
  private readonly rootId: unknown;
  /** Everything that looks like a reference, wherever it stands, with a slash at the end. */
  private readonly wanted: string[] = [];
  private readonly anchors = new Map<string, string>();
  /** Unknown keywords that hold the target of a reference, with a slash at the end. */
  private readonly holders: string[] = [];
  private readonly dynamic: Schema[] = [];
  private count = 0;

  constructor(
    root: unknown,
    private readonly isKeyword: (name: string) => boolean,
    private readonly whyRefused?: KeywordCheck,
  ) {
    this.rootId = isObject(root) ? root['$id'] : undefined;
    this.findReferences(root);
  }

  copy(schema: unknown, pointer: string, depth: number): unknown {
    if (depth > MAX_DEPTH) throw new SchemaError(`is nested deeper than ${MAX_DEPTH} levels`);
    if (Array.isArray(schema)) return schema.map((each, index) => this.copy(each, `${pointer}/${index}`, depth + 1));
    if (!isObject(schema) && typeof schema !== 'boolean') return schema;
    this.count += 1;
    if (this.count > MAX_SUBSCHEMAS) throw new SchemaError(`has more than ${MAX_SUBSCHEMAS} subschemas`);
    this.targets.add(pointer);
    if (!isObject(schema)) return schema;
    if (depth > 0 && '$id' in schema)
      throw new SchemaError(`${pointer}: $id is supported at the root only; use $anchor`);
    // Ajv does not compile an empty enum, which matches nothing.
    if (Array.isArray(schema['enum']) && schema['enum'].length === 0) return false;
    const kept = Object.entries(schema).filter(([keyword]) => this.matters(schema, keyword, pointer));
    for (const keyword of Object.keys(schema)) {
      const isHolder = !this.isKeyword(keyword) && kept.some(([name, value]) => name === keyword && isObject(value));
      if (isHolder) this.holders.push(`${pointerBelow(pointer, keyword)}/`);
      const cause =
        isHolder || !this.isSubschema(pointer) ? undefined : this.whyRefused?.({ schema, keyword, pointer });
      if (cause !== undefined) throw new SchemaError(`${pointerBelow(pointer, keyword)} ${cause}`);
    }
    const copied = kept.map(([keyword, value]): [string, unknown] => [
      keyword,
      this.copyKeyword(keyword, value, pointerBelow(pointer, keyword), depth + 1),
    ]);
    const copy: Schema = {
      ...withDependentNames(Object.fromEntries(copied)),
      [COST_KEYWORD]: costOf(Object.fromEntries(kept)),
    };
    if (typeof copy['$dynamicRef'] === 'string' && this.isKeyword('$dynamicRef')) this.dynamic.push(copy);
    return copy;
  }

  /** Without `$id` below the root, `$dynamicRef` means the same as `$ref`. Ajv would take most of them for the root. */
  resolveDynamicReferences(): void {
    for (const schema of this.dynamic) {
      const { $dynamicRef, allOf = [] } = schema;
      if (!Array.isArray(allOf)) continue;
      const anchored = this.anchors.get(targetOf(String($dynamicRef)));
      const $ref =
        anchored === undefined ? $dynamicRef : `#${anchored.slice(1).split('/').map(encodeURIComponent).join('/')}`;
      schema['allOf'] = [...allOf, { $ref }];
      delete schema['$dynamicRef'];
    }
  }

  /** Within an unknown keyword, an object may be a list of names, unless a reference leads to it. */
  private isSubschema(pointer: string): boolean {
    const holder = this.holders.findLast((each) => `${pointer}/`.startsWith(each));
    if (holder === undefined || /\/(\$defs|definitions)\/$/.test(holder)) return true;
    return this.wanted.some((target) => target.startsWith(holder) && `${pointer}/`.startsWith(target));
  }

  /** An unknown keyword holds arbitrary data, unless a reference leads into it, as into OpenAPI's `components`. */
  private matters(schema: Schema, keyword: string, pointer: string): boolean {
    if (DROPPED_KEYWORDS.has(keyword)) return false;
    const value = schema[keyword];
    // Ajv refuses every other use of it.
    if (keyword === 'nullable' && !isObject(value)) return value === true && 'type' in schema;
    if (MAP_KEYWORDS.has(keyword) || (!isObject(value) && typeof value !== 'boolean')) return true;
    if (keyword !== 'nullable' && this.isKeyword(keyword)) return true;
    const place = `${pointerBelow(pointer, keyword)}/`;
    return (
      this.wanted.some((target) => target.startsWith(place)) || /"\$(a|dynamicA)nchor":/.test(JSON.stringify(value))
    );
  }

  private copyKeyword(keyword: string, value: unknown, place: string, depth: number): unknown {
    if (REFERENCE_KEYWORD.test(keyword) && typeof value === 'string') {
      const reference = localReference(value, this.rootId);
      this.references.push(reference);
      return reference;
    }
    if (ANCHOR_KEYWORD.test(keyword)) {
      this.targets.add(`#${String(value)}`);
      this.anchors.set(`#${String(value)}`, place.slice(0, place.lastIndexOf('/')));
    }
    if (DATA_KEYWORDS.has(keyword) || (FLAG_KEYWORDS.has(keyword) && !isObject(value))) return value;
    if (!MAP_KEYWORDS.has(keyword) || !isObject(value)) return this.copy(value, place, depth);
    // Ajv would skip it.
    if (Object.hasOwn(value, '__proto__')) throw new SchemaError(`${place}: the name __proto__ is not supported`);
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [name, this.copy(each, pointerBelow(place, name), depth)]),
    );
  }

  private findReferences(value: unknown): void {
    if (!isObject(value)) return;
    for (const [name, member] of Object.entries(value)) {
      if (typeof member === 'string' && REFERENCE_KEYWORD.test(name))
        this.wanted.push(`${targetOf(localReference(member, this.rootId))}/`);
      else this.findReferences(member);
    }
  }
}

/** A malformed list stays, for the meta-schema to refuse. */
function withDependentNames(schema: Schema): Schema {
  const { dependencies } = schema;
  if (!isObject(dependencies)) return schema;
  const entries = Object.entries(dependencies);
  const isNames = ([, list]: [string, unknown]): boolean =>
    Array.isArray(list) && list.every((name) => typeof name === 'string') && new Set(list).size === list.length;
  return {
    ...schema,
    dependencies: Object.fromEntries(entries.filter((entry) => !isNames(entry))),
    [DEPENDENT_NAMES_KEYWORD]: Object.fromEntries(entries.filter(isNames)),
  };
}

function costOf(schema: Schema): Cost {
  const members = Object.values(schema).flatMap((value) => (isObject(value) ? Object.values(value).flat() : 0));
  const comparedValues = [schema['const'], ...[schema['enum']].flat()].filter(isObject).length;
  const base = 'anyOf' in schema || 'oneOf' in schema ? STEPS_PER_CHOICE : STEPS_PER_SUBSCHEMA;
  return { steps: base + members.length, comparedValues, hasContains: 'contains' in schema };
}
