import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { Program, type Variables } from '../../support/launcher/program.js';
import { readSource, ROOT } from './source-files.js';

/** By method, path and authorization. A number is a status, and null drops the connection. */
type Responses = Record<string, object | number | null>;

const IDENTITY = 'GET /identity?audience=npm%3A127.0.0.1 Bearer job';
const READ = 'GET /@example%2fsdk';
const EXCHANGE = 'POST /-/npm/v1/oidc/token/exchange/package/@example%2fsdk Bearer workflow';
const TRUSTING: Responses = {
  [IDENTITY]: { value: 'workflow' },
  [READ]: { versions: { '1.2.2': {} } },
  [EXCHANGE]: { token: 'secret' },
  [READ.replace('sdk', 'server')]: { versions: {} },
  [EXCHANGE.replace('sdk', 'server')]: { token: 'secret' },
};

async function checkNames(changes: Responses, variables: Variables = {}): Promise<[number | null, string]> {
  const server = createServer(({ method, url, headers }, response) => {
    const { [`${method} ${url} ${headers.authorization ?? ''}`.trim()]: body = 400 } = { ...TRUSTING, ...changes };
    if (body === null) response.destroy();
    else response.writeHead(typeof body === 'number' ? body : 200).end(JSON.stringify(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const registry = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const env = {
    NPM_PACKAGE: '@example/server',
    NPM_SDK_PACKAGE: '@example/sdk',
    ACTIONS_ID_TOKEN_REQUEST_URL: `${registry}identity`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'job',
    ...variables,
  };
  const check = new Program(process.execPath, ['.ci/check-names.mjs', registry, '1.2.3'], { cwd: ROOT, env });
  return [(await check.ended).code, check.output];
}

describe('.ci/check-names.mjs', () => {
  it('accepts names whose packages trust the workflow, and prints no token', async () => {
    expect(await checkNames({})).toEqual([
      0,
      'This workflow may publish @example/server@1.2.3.\nThis workflow may publish @example/sdk@1.2.3.\n',
    ]);
  });

  it('refuses a version that is taken', async () => {
    const taken = { [READ]: { versions: { '1.2.3': {} } } };
    expect(await checkNames(taken)).toEqual([1, expect.stringContaining('sdk@1.2.3 is already published')]);
  });

  describe.each([
    [IDENTITY, "Cannot get the workflow's identity"],
    [READ, 'Cannot read the package @example/sdk'],
    [EXCHANGE, 'trusted publisher of @example/sdk'],
  ])('%s', (request, message) => {
    it.each([404, 503, {}, null])('fails on the response %j', async (response) => {
      expect(await checkNames({ [request]: response })).toEqual([1, expect.stringContaining(message)]);
    });
  });

  it.each([
    [{ NPM_PACKAGE: '' }, 'Set the repository variable NPM_PACKAGE'],
    [{ NPM_SDK_PACKAGE: '@example/sdk@1' }, 'Set the repository variable NPM_SDK_PACKAGE'],
    [{ NPM_PACKAGE: '@example/sdk' }, 'must differ'],
    [{ ACTIONS_ID_TOKEN_REQUEST_TOKEN: '' }, 'id-token: write'],
  ])('refuses %j', async (variables, message) => {
    expect(await checkNames({}, variables)).toEqual([1, expect.stringContaining(message)]);
  });
});

it('lets no job of a release write before the names, the tests and the audit have passed', () => {
  const text = readSource('.github/workflows/release.yml');
  const jobs: Record<string, { needs?: string | string[]; permissions?: object }> = parse(text).jobs;
  const before = (job: string): string[] => [jobs[job]?.needs ?? []].flat().flatMap((each) => [each, ...before(each)]);
  const writers = Object.keys(jobs).filter((job) => Object.values(jobs[job]?.permissions ?? {}).includes('write'));
  expect(writers).toContain('image');
  for (const job of writers.filter((each) => each !== 'names'))
    expect(before(job)).toEqual(expect.arrayContaining(['names', 'ci', 'audit']));
  expect(text).not.toContain('secrets.');
});
