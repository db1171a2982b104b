import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, type Latchkey } from '@latchkey/sdk';
import { ServerCluster } from '../../support/server-cluster.js';

let cluster: ServerCluster;
let latchkey: Latchkey;

beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  latchkey = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 120_000, requestTimeoutMs: 120_000 });
});
afterAll(async () => {
  await latchkey.close();
  await cluster[Symbol.asyncDispose]();
});

it('checks values in a child process, as it does in the node', async () => {
  const config = latchkey.config('checked');
  await config.set('host', 'A');
  const schema = {
    pattern: '[a-z]{1,1000}$',
    dependentRequired: { a: Array.from({ length: 8_000 }, (_, n) => `n${n}`) },
  };
  await expect(config.setSchema('', { type: 'text' })).rejects.toThrow('schema: #/type must be');
  await expect(config.setSchema('', schema)).rejects.toMatchObject({ violations: [{ key: 'host', rule: 'pattern' }] });
  await config.set('host', 'a');
  await config.setSchema('', schema);
  await config.set('host', 'x'.repeat(1_000));
  await expect(config.set('map', { a: 1 })).rejects.toMatchObject({ violations: [{ rule: 'dependentRequired' }] });
});

it('finishes an export and a small import while a large import runs', async () => {
  const config = latchkey.config('files');
  // Starts the process for small files.
  await config.import('a: 1', { format: 'yaml' });
  const ended: string[] = [];
  const large = config.import(`k: [${'1,'.repeat(250_000)}1]\nl: [${'1,'.repeat(150_000)}1]`, {
    format: 'yaml',
    dryRun: true,
  });
  await Promise.all([
    large.then(() => ended.push('large')),
    config.export({ format: 'yaml' }).then(() => ended.push('export')),
    config.import('b: 2', { format: 'yaml' }).then(() => ended.push('small')),
  ]);
  expect(ended.at(-1)).toBe('large');
});
