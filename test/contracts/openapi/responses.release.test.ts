import SwaggerParser from '@apidevtools/swagger-parser';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { CheckedApi } from './checked-api.js';
import { runWithGeneratedClient } from './generated-client.js';
import { tourBrowse } from './tours/browse.js';
import { tourCluster, tourDocumentation } from './tours/cluster.js';
import { tourElections, tourLeases, tourLocks } from './tours/coordination.js';
import { tourKeys, tourNamespaces, tourSettings } from './tours/data.js';
import { tourRollouts } from './tours/rollouts.js';
import { tourAccess, tourLogin, tourSecrets } from './tours/security.js';

const TOURS = {
  tourKeys,
  tourAccess,
  tourLogin: (each: CheckedApi) => tourLogin(each, issuer),
  tourSecrets,
  tourSettings,
  tourNamespaces,
  tourRollouts,
  tourLeases,
  tourLocks,
  tourElections,
  tourCluster,
  tourDocumentation,
  tourBrowse,
};

let issuer: TestIssuer;
let cluster: ServerCluster;
let documentText: string;
let api: CheckedApi;
beforeAll(async () => {
  issuer = await TestIssuer.start();
  const settings = {
    LATCHKEY_TRUST_FILE: writeTrustFile([issuer.rule({ roles: ['admin'] })]),
    LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 'test key').toString('base64')}`,
  };
  cluster = await ServerCluster.start({ size: 1, storage: 'memory', settings });
  documentText = await (await fetch(`${cluster.url('n1')}/docs/openapi.json`)).text();
  api = new CheckedApi(cluster.url('n1'), documentText);
});
afterAll(() => cluster[Symbol.asyncDispose]().finally(() => issuer[Symbol.dispose]()));

describe('the OpenAPI document', () => {
  it('is valid', async () => {
    await expect(SwaggerParser.validate(JSON.parse(documentText))).resolves.toMatchObject({ openapi: '3.0.3' });
  });

  it('describes every route, each with its own id', () => {
    expect(new Set(api.operations.map(({ operationId }) => operationId)).size).toBe(api.operations.length);
    for (const operation of api.operations)
      expect(operation).toMatchObject({
        // Swagger would name an undescribed route `Controller_method`.
        operationId: expect.stringMatching(/^[a-z][A-Za-z]+$/),
        summary: expect.stringMatching(/\w/),
        tags: [expect.any(String)],
        security: expect.arrayContaining([{ bearer: [] }]),
      });
  });

  it('describes every parameter', () => {
    const undescribed = api.operations.flatMap(({ operationId, parameters }) =>
      parameters.filter(({ description = '' }) => description === '').map(({ name }) => `${operationId} ${name}`),
    );
    expect(undescribed).toEqual([]);
  });
});

// These run in order: the later tests use the calls that the tours have made.
describe('real responses', () => {
  it.each(Object.entries(TOURS))('match the document in %s', (_name, tour) => tour(api));

  it('were checked for every operation', () => {
    expect(api.operations.map(({ operationId }) => operationId).filter((id) => !api.succeeded.has(id))).toEqual([]);
  });

  it('match the document when any operation refuses a request', async () => {
    for (const [id, { 'if-match': _overridesTheDate, ...input }] of api.succeeded)
      await api.fails('INVALID_ARGUMENT', id, input, { 'if-unmodified-since': new Date(0).toUTCString() });
  });

  it('need a token exactly where the document says so', async () => {
    const anonymous = new CheckedApi(api.url, documentText);
    for (const { operationId: id, security = [] } of api.operations) {
      if (security.some((scheme) => !('bearer' in scheme))) await anonymous.ok(id, api.succeeded.get(id));
      else await anonymous.fails('UNAUTHENTICATED', id, api.succeeded.get(id));
    }
  });

  it.each([
    ['a field', '"appliedIndex"', '"applied"', /additional properties/],
    ['a type', '"term":{"type":"integer"', '"term":{"type":"string"', /term must be string/],
    ['a status', '"200"', '"201"', /status 200 is not described/],
  ])('do not match a document in which %s is wrong', async (_what, from, to, problem) => {
    const wrong = new CheckedApi(api.url, documentText.replaceAll(from, to));
    wrong.headers = api.headers;
    await expect(wrong.ok('getStatus')).rejects.toThrow(problem);
  });
});

describe('a client generated from the document', () => {
  it('compiles, takes a lock, and sets a key and a setting', async () => {
    const printed = await runWithGeneratedClient(
      documentText,
      `
      import * as api from './client.js';
      api.defaults.baseUrl = ${JSON.stringify(api.url)};
      api.defaults.headers = ${JSON.stringify(api.headers)};
      const name = 'generated/lock';
      const lease = await api.grantLease({ ttlMs: 600_000 });
      const { fencingToken } = await api.acquireLock(name, { lease: lease.id, waitMs: 1_000 });
      await api.putKey('generated/key', { value: 'text' }, { ifNoneMatch: '*' });
      await api.setSetting('generated', 'limit', { value: { max: 5 }, ifLockHeld: { name, fencingToken } });
      console.log(fencingToken.toFixed());`,
    );
    expect(await api.ok('getLock', { name: 'generated/lock' })).toMatchObject({
      holders: [{ fencingToken: Number(printed) }],
    });
    expect(await api.ok('getKey', { key: 'generated/key' })).toMatchObject({ value: 'text' });
    expect(await api.ok('getSetting', { namespace: 'generated', key: 'limit' })).toMatchObject({ value: { max: 5 } });
  });
});
