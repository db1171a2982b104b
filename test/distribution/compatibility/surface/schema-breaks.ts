export type Schema = {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly pattern?: string;
  readonly nullable?: boolean;
} & Partial<Record<(typeof LOWER_BOUNDS)[number] | (typeof UPPER_BOUNDS)[number], number>>;
/** The documents in which the references of each side resolve. */
export type Documents = { readonly released: object; readonly current: object };

const LOWER_BOUNDS = ['minimum', 'minLength', 'minItems'] as const;
const UPPER_BOUNDS = ['maximum', 'maxLength', 'maxItems'] as const;

/** Lists the values that `before` accepted and `after` does not. */
export function inputBreaks(path: string, before: Schema, after: Schema, documents: Documents): string[] {
  const candidates = alternativesOf(after, documents.current);
  return alternativesOf(before, documents.released).flatMap((alternative) => {
    const results = candidates.map((candidate) => [
      ...constraintBreaks(alternative, candidate).map((problem) => `${path}: ${problem}`),
      ...memberBreaks(path, alternative, candidate, documents),
    ]);
    return results.toSorted((a, b) => a.length - b.length)[0] ?? [];
  });
}

/** Lists what a reader could rely on in values of `before`, and cannot in values of `after`. New variants and codes pass. */
export function outputBreaks(path: string, before: Schema, after: Schema, documents: Documents): string[] {
  const candidates = alternativesOf(after, documents.current);
  return alternativesOf(before, documents.released).flatMap((alternative) => {
    const results = candidates.map((candidate) => guaranteeBreaks(path, alternative, candidate, documents));
    return results.toSorted((a, b) => a.length - b.length)[0] ?? [];
  });
}

function guaranteeBreaks(path: string, before: Schema, after: Schema, documents: Documents): string[] {
  if (before.type !== undefined && !acceptsTypes(before, after)) return [`${path}: type changed`];
  if (before.type !== undefined && after.nullable === true && before.nullable !== true)
    return [`${path}: now nullable`];
  if (after.enum && before.enum?.some((value) => !after.enum?.includes(value))) return [`${path}: fewer choices`];
  if (before.items) return outputBreaks(`${path}[]`, before.items, after.items ?? {}, documents);
  return Object.entries(before.properties ?? {}).flatMap(([name, schema]) => {
    const match = after.properties?.[name];
    if (match === undefined) return [`${path} ${name}: removed`];
    if (before.required?.includes(name) && !after.required?.includes(name)) return [`${path} ${name}: now optional`];
    // A schema that contains itself has been compared further up.
    return path.includes(` ${name}[] `) ? [] : outputBreaks(`${path} ${name}`, schema, match, documents);
  });
}

function alternativesOf(schema: Schema, document: object): readonly Schema[] {
  if (schema.$ref !== undefined) {
    const steps = schema.$ref.split('/').slice(1);
    const target = steps.reduce<unknown>((parent, name) => (parent as Record<string, unknown>)?.[name], document);
    if (target === undefined) throw new Error(`${schema.$ref} does not resolve`);
    return alternativesOf(target as Schema, document);
  }
  // OpenAPI 3.0 wraps a reference in `allOf` to add `nullable` to it.
  const members = schema.anyOf ?? schema.oneOf ?? schema.allOf;
  const nullable = schema.nullable === true ? { nullable: true } : {};
  return (
    members?.flatMap((member) => alternativesOf(member, document).map((each) => ({ ...each, ...nullable }))) ?? [schema]
  );
}

function acceptsTypes(wider: Schema, narrower: Schema): boolean {
  const accepted = [wider.type].flat();
  return [narrower.type]
    .flat()
    .every((type) => accepted.includes(type) || (type === 'integer' && accepted.includes('number')));
}

function memberBreaks(path: string, before: Schema, after: Schema, documents: Documents): string[] {
  if (before.items && after.items) return inputBreaks(`${path}[]`, before.items, after.items, documents);
  // Describing an object that the release left undescribed is no change of behaviour.
  if (before.properties === undefined) return [];
  const required = (after.required ?? []).filter((name) => before.required?.includes(name) !== true);
  return [
    ...required.map((name) => `${path} ${name}: now required`),
    ...Object.entries(before.properties).flatMap(([name, schema]) => {
      const match = after.properties?.[name];
      if (match === undefined) return [`${path} ${name}: removed`];
      return path.includes(` ${name}[] `) ? [] : inputBreaks(`${path} ${name}`, schema, match, documents);
    }),
  ];
}

function constraintBreaks(before: Schema, after: Schema): string[] {
  const breaks = [
    ...LOWER_BOUNDS.filter((bound) => (after[bound] ?? -Infinity) > (before[bound] ?? -Infinity)).map(
      (bound) => `${bound} raised`,
    ),
    ...UPPER_BOUNDS.filter((bound) => (after[bound] ?? Infinity) < (before[bound] ?? Infinity)).map(
      (bound) => `${bound} lowered`,
    ),
  ];
  if (after.type !== undefined) {
    if (!acceptsTypes(after, before)) breaks.push('type changed');
    if (before.nullable === true && after.nullable !== true) breaks.push('no longer nullable');
  }
  if (after.pattern !== undefined && after.pattern !== before.pattern) breaks.push('pattern changed');
  if (after.enum && before.enum?.every((value) => after.enum?.includes(value)) !== true) breaks.push('fewer choices');
  return breaks;
}
