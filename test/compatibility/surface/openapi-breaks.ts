type Schema = {
  readonly $ref?: string;
  readonly type?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly pattern?: string;
  readonly nullable?: boolean;
} & Partial<Record<(typeof LOWER_BOUNDS)[number] | (typeof UPPER_BOUNDS)[number], number>>;
type Operation = {
  readonly parameters?: readonly { name: string; in: string; required?: boolean; schema?: Schema }[];
  readonly requestBody?: { required?: boolean; content: Record<string, { schema?: Schema }> };
  readonly responses: Readonly<Record<string, unknown>>;
};
export type OpenApiDocument = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};
type Documents = { readonly released: OpenApiDocument; readonly current: OpenApiDocument };

const LOWER_BOUNDS = ['minimum', 'minLength', 'minItems'] as const;
const UPPER_BOUNDS = ['maximum', 'maxLength', 'maxItems'] as const;

/** Lists removed routes and statuses, and requests that the release accepted but `current` does not. */
export function openApiBreaks(released: OpenApiDocument, current: OpenApiDocument): string[] {
  const operations = operationsOf(current);
  return [...operationsOf(released)].flatMap(([route, before]) => {
    const after = operations.get(route);
    if (after === undefined) return [`${route}: removed`];
    const statuses = Object.keys(before.responses).filter((status) => !(status in after.responses));
    return [
      ...statuses.map((status) => `${route} status ${status}: removed`),
      ...schemaBreaks(route, requestOf(before), requestOf(after), { released, current }),
    ];
  });
}

/** The names of path parameters are left out: a client never sends them. */
function operationsOf({ paths }: OpenApiDocument): Map<string, Operation> {
  return new Map(
    Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(
        ([method, operation]) => [`${method.toUpperCase()} ${path.replaceAll(/\{\w+\}/g, '{}')}`, operation] as const,
      ),
    ),
  );
}

/** The query, headers and body of a request as the properties of one schema. */
function requestOf({ parameters = [], requestBody }: Operation): Schema {
  const parts = parameters
    .filter((parameter) => parameter.in !== 'path')
    .map(({ in: place, name, required, schema }) => ({
      name: `${place} ${place === 'header' ? name.toLowerCase() : name}`,
      required,
      schema,
    }));
  const json = requestBody?.content['application/json'];
  if (json !== undefined) parts.push({ name: 'body', required: requestBody?.required, schema: json.schema });
  return {
    properties: Object.fromEntries(parts.map(({ name, schema = {} }) => [name, schema])),
    required: parts.filter(({ required }) => required).map(({ name }) => name),
  };
}

function schemaBreaks(path: string, before: Schema, after: Schema, documents: Documents): string[] {
  const candidates = alternativesOf(after, documents.current);
  return alternativesOf(before, documents.released).flatMap((alternative) => {
    const results = candidates.map((candidate) => [
      ...constraintBreaks(alternative, candidate).map((problem) => `${path}: ${problem}`),
      ...memberBreaks(path, alternative, candidate, documents),
    ]);
    return results.toSorted((a, b) => a.length - b.length)[0] ?? [];
  });
}

function alternativesOf(schema: Schema, document: OpenApiDocument): readonly Schema[] {
  const resolved = schema.$ref === undefined ? schema : document.components.schemas[schema.$ref.replace(/.*\//, '')];
  if (resolved === undefined) throw new Error(`${schema.$ref} does not resolve`);
  return (resolved.anyOf ?? resolved.oneOf)?.flatMap((member) => alternativesOf(member, document)) ?? [resolved];
}

function memberBreaks(path: string, before: Schema, after: Schema, documents: Documents): string[] {
  if (before.items && after.items) return schemaBreaks(`${path}[]`, before.items, after.items, documents);
  // Describing an object that the release left undescribed is no change of behaviour.
  if (before.properties === undefined) return [];
  const required = (after.required ?? []).filter((name) => before.required?.includes(name) !== true);
  return [
    ...required.map((name) => `${path} ${name}: now required`),
    ...Object.entries(before.properties).flatMap(([name, schema]) => {
      const match = after.properties?.[name];
      return match ? schemaBreaks(`${path} ${name}`, schema, match, documents) : [`${path} ${name}: removed`];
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
    if (after.type !== before.type && !(before.type === 'integer' && after.type === 'number'))
      breaks.push('type changed');
    if (before.nullable === true && after.nullable !== true) breaks.push('no longer nullable');
  }
  if (after.pattern !== undefined && after.pattern !== before.pattern) breaks.push('pattern changed');
  if (after.enum && before.enum?.every((value) => after.enum?.includes(value)) !== true) breaks.push('fewer choices');
  return breaks;
}
