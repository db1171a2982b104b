import { Ajv } from 'ajv';
import { expect } from 'vitest';
import type { ErrorCode } from '@latchkey/contracts';
import { EventStreamReader } from '../../../apps/server/src/test-support/event-stream-reader.js';

type Content = Readonly<Record<string, { readonly schema: object; readonly 'x-event-data'?: object }>>;
type DescribedResponse = {
  readonly description: string;
  readonly content?: Content;
  readonly headers?: Readonly<Record<string, { readonly required?: boolean }>>;
};
export type DescribedOperation = {
  readonly operationId: string;
  readonly method: string;
  readonly path: string;
  readonly security?: readonly object[];
  readonly parameters: readonly { name: string; in: string; description?: string; schema: object }[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, DescribedResponse>>;
};
type Document = {
  readonly paths: Readonly<Record<string, Readonly<Record<string, DescribedOperation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, object>> };
};
/** Parameters by name, wherever the document puts them, and `body`. */
type Input = Readonly<Record<string, unknown>>;
type Json = Record<string, unknown>;
type Call = {
  readonly url: string;
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body: string | null;
};

/** Calls a node as its OpenAPI document says, and fails on any request or response that the document does not describe. */
export class CheckedApi {
  readonly operations: readonly DescribedOperation[];
  /** The input of a successful call, by operation id. */
  readonly succeeded = new Map<string, Input>();
  /** Sent with every call. */
  headers: Readonly<Record<string, string>> = {};
  private readonly ajv = new Ajv({
    allErrors: true,
    formats: { int64: true, binary: true, 'date-time': /^\d{4}-\d\d-\d\dT[\d:.]+Z$/ },
  });

  constructor(
    readonly url: string,
    documentText: string,
  ) {
    const document: Document = JSON.parse(documentText.replaceAll('#/components/schemas/', ''), closeObjects);
    for (const [id, schema] of Object.entries(document.components.schemas)) this.ajv.addSchema(schema, id);
    this.operations = Object.entries(document.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => ({ ...operation, path, method: method.toUpperCase() })),
    );
  }

  async ok(id: string, input: Input = {}, status = 200): Promise<Json> {
    const response = await this.send(id, input);
    expect(response.status, `${id}: ${JSON.stringify(response.body)}`).toBe(status);
    if (status < 300) this.succeeded.set(id, input);
    return response.body;
  }

  async fails(code: ErrorCode, id: string, input: Input = {}, headers: Record<string, string> = {}): Promise<void> {
    const { status, body } = await this.send(id, input, headers);
    expect(body, id).toMatchObject({ code });
    expect(this.operation(id).responses[status]?.description.split(', '), id).toContain(code);
  }

  /** Checks the first events of a stream, and returns their data. */
  async events(id: string, input: Input, count = 1): Promise<Json[]> {
    const { url, headers } = this.callOf(id, input);
    const reader = await EventStreamReader.open(url, headers);
    expect(reader.response.status, id).toBe(200);
    const events = await reader.until(count);
    reader.close();
    const schema = this.operation(id).responses[200]?.content?.[mediaTypeOf(reader.response)]?.['x-event-data'];
    for (const { data } of events) this.validate(`${id} event`, schema, data);
    this.succeeded.set(id, input);
    return events.map(({ data }) => data);
  }

  private async send(
    id: string,
    input: Input,
    headers: Record<string, string> = {},
  ): Promise<{ status: number; body: Json }> {
    const { url, ...call } = this.callOf(id, input);
    const response = await fetch(url, { ...call, headers: { ...call.headers, ...headers } });
    const { status } = response;
    const text = await response.text();
    const described = this.operation(id).responses[status];
    if (described === undefined) throw new Error(`${id}: status ${status} is not described: ${text}`);
    for (const [name, { required }] of Object.entries(described.headers ?? {}))
      if (required === true) expect(response.headers.has(name), `${id}: header ${name}`).toBe(true);
    if (text === '' && described.content === undefined) return { status, body: {} };
    const type = mediaTypeOf(response);
    const json: Json | null = type === 'application/json' ? JSON.parse(text) : null;
    this.validate(`${id} ${status} ${type}`, described.content?.[type]?.schema, json ?? text);
    return { status, body: json ?? { text } };
  }

  private callOf(id: string, { body, ...values }: Input): Call {
    const operation = this.operation(id);
    const query = new URLSearchParams();
    const headers = { ...this.headers };
    let { path } = operation;
    for (const [name, value] of Object.entries(values)) {
      const parameter = operation.parameters.find((candidate) => candidate.name === name);
      const text = String(value);
      this.validate(`${id} parameter ${name}`, parameter?.schema, text);
      if (parameter?.in === 'path') path = path.replace(`{${name}}`, encodeURIComponent(text));
      else if (parameter?.in === 'query') query.set(name, text);
      else headers[name] = text;
    }
    if (body !== undefined)
      this.validate(`${id} request`, operation.requestBody?.content['application/json']?.schema, body);
    const url = `${this.url}${path}?${query.toString()}`;
    return { url, method: operation.method, headers, body: body === undefined ? null : JSON.stringify(body) };
  }

  private operation(id: string): DescribedOperation {
    const operation = this.operations.find(({ operationId }) => operationId === id);
    if (operation === undefined) throw new Error(`the document has no operation ${id}`);
    return operation;
  }

  private validate(what: string, schema: object | undefined, value: unknown): void {
    if (schema === undefined) throw new Error(`${what} is not described`);
    if (this.ajv.validate('$ref' in schema ? String(schema.$ref) : schema, value)) return;
    const problems = this.ajv.errors?.map(
      ({ instancePath, message, params }) => `${instancePath} ${message} ${JSON.stringify(params)}`,
    );
    throw new Error(`${what}: ${problems?.join('; ')}\n${JSON.stringify(value)}`);
  }
}

const mediaTypeOf = (response: Response): string => response.headers.get('content-type')?.split(';')[0] ?? '';

/** The document allows unknown fields for the sake of later releases. This release must describe all that it sends. */
function closeObjects(_key: string, value: unknown): unknown {
  return typeof value === 'object' && value !== null && 'properties' in value
    ? { additionalProperties: false, ...value }
    : value;
}
