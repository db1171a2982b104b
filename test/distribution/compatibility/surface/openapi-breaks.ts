import { inputBreaks, outputBreaks, type Documents, type Schema } from './schema-breaks.js';

type Content = Readonly<Record<string, { readonly schema?: Schema; readonly 'x-event-data'?: Schema }>>;
type Operation = {
  readonly operationId?: string;
  readonly parameters?: readonly { name: string; in: string; required?: boolean; schema?: Schema }[];
  readonly requestBody?: { required?: boolean; content: Content };
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>;
};
export type OpenApiDocument = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

/** Lists removed routes and statuses, requests that are no longer accepted, and responses that promise less. */
export function openApiBreaks(released: OpenApiDocument, current: OpenApiDocument): string[] {
  const operations = operationsOf(current);
  return [...operationsOf(released)].flatMap(([route, before]) => {
    const after = operations.get(route);
    if (after === undefined) return [`${route}: removed`];
    return [
      ...(before.operationId === after.operationId ? [] : [`${route}: operation id changed`]),
      ...inputBreaks(route, requestOf(before), requestOf(after), { released, current }),
      ...responseBreaks(route, before, after, { released, current }),
    ];
  });
}

function responseBreaks(route: string, before: Operation, after: Operation, documents: Documents): string[] {
  return Object.entries(before.responses).flatMap(([status, { content = {} }]) => {
    const [path, response] = [`${route} status ${status}`, after.responses[status]];
    if (response === undefined) return [`${path}: removed`];
    return Object.entries(content).flatMap(([mediaType, body]) => {
      const match = response.content?.[mediaType];
      if (match === undefined) return [`${path} ${mediaType}: removed`];
      return outputBreaks(path, schemaOf(body), schemaOf(match), documents);
    });
  });
}

const schemaOf = (body: Content[string]): Schema => body['x-event-data'] ?? body.schema ?? {};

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
