import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { callNode } from '../../test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../test-support/memory-node.js';

type Parameter = { readonly name: string; readonly in: string; readonly required: boolean };
type Operation = { readonly parameters: readonly Parameter[]; readonly requestBody?: unknown };
type Schema = { readonly properties: Readonly<Record<string, unknown>> };
type Document = {
  readonly info: { readonly description: string };
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

const CONDITIONAL = ['if-match', 'if-none-match', 'idempotency-key'];
const ANY_JSON = {
  anyOf: ['string', 'number', 'boolean', 'array', 'object'].map((type) => expect.objectContaining({ type })),
};

let node: MemoryNode;
let document: Document;
beforeAll(async () => {
  node = await startMemoryNode();
  document = (await callNode(node.url, 'GET', '/docs/openapi.json')).body as Document;
});
afterAll(() => node.stop());

describe('the description of the HTTP interface', () => {
  it.each([
    ['put', '/v1/kv/{key}', CONDITIONAL],
    ['delete', '/v1/config/{namespace}/{key}', CONDITIONAL],
    ['post', '/v1/txn', ['idempotency-key']],
    ['post', '/v1/locks/{name}/acquire', ['idempotency-key']],
    ['get', '/v1/watch', ['last-event-id']],
    ['post', '/v1/compact', []],
    ['post', '/v1/members', []],
  ])('names the headers that are heeded: %s %s', (method, path, names) => {
    const headers = document.paths[path]?.[method]?.parameters.filter((parameter) => parameter.in === 'header');
    expect(headers?.map(({ name, required }) => ({ name, required }))).toEqual(
      names.map((name) => ({ name, required: false })),
    );
  });

  it('tells what a transaction is made of', () => {
    expect(document.paths['/v1/txn']?.['post']?.requestBody).toMatchObject({
      required: true,
      content: { 'application/json': { schema: { $ref: '#/components/schemas/TxnBody' } } },
    });
    const listOf = (id: string): object => ({ type: 'array', items: { $ref: `#/components/schemas/${id}` } });
    expect(document.components.schemas['TxnBody']?.properties).toMatchObject({
      compare: listOf('TxnComparison'),
      success: listOf('TxnOperation'),
      failure: listOf('TxnOperation'),
    });
  });

  it('allows any JSON where any is taken, not only objects', () => {
    const { PutConfigBody, AcquireLockBody } = document.components.schemas;
    expect(PutConfigBody?.properties['value']).toEqual(ANY_JSON);
    expect(AcquireLockBody?.properties['owner']).toMatchObject(ANY_JSON);
  });

  it('lists schemas and elections', () => {
    expect(Object.keys(document.paths)).toContain('/v1/elections/{name}/campaign');
    expect(Object.keys(document.paths)).toContain('/v1/config/{namespace}/schema');
  });
});
