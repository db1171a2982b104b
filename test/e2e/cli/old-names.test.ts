import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as z from 'zod';
import { runCli, start } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';
import { scratchDirectory } from '../../support/scratch.js';
import { ServerCluster } from '../../support/server-cluster.js';

const folder = scratchDirectory();
const clusterFile = join(folder, 'one-node.yaml');
const brokenFile = join(folder, 'cluster.yaml');
let cluster: ServerCluster;
let client: Latchkey;

const latchkey = (line: string): Promise<Ended> =>
  runCli(
    cluster.endpoints,
    line.split(' ').map((word) => ({ FOLDER: folder, FILE: clusterFile })[word] ?? word),
  );

beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  client = await connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000 });
  const config = client.config('shop');
  await config.live('limits', { validate: z.object({ max: z.int().optional() }) });
  const rollout = await config.rollout([{ key: 'limits/max', value: 'many' }], { stages: [], timeoutMs: 60_000 });
  await expect(rollout.done()).rejects.toThrow('aborted');
  for (const name of ['held', 'once/held']) await client.lock(name).acquire();
  await client.election('held').campaign('first');
  const nodes = [{ id: 'n1', peerUrl: 'http://127.0.0.1:7401', client: { port: 7301 } }];
  writeFileSync(clusterFile, JSON.stringify({ clusterId: 'shop', storage: 'memory', nodes }));
  // It stops `up` as soon as it reads the directory.
  writeFileSync(brokenFile, 'storage: memory');
});
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

// Without the option, each of these would succeed, wait for ever or give another message.
it.each([
  ['config set shop/limits/max many % --instance-timeout 1m', '--check', '--if-accepted', 10, 'rejected'],
  ['config set shop/limits/max many % --dry-run', '--check', '--if-accepted', 10, 'rejected'],
  ['rollout status shop %', '--follow', '--watch', 10, 'aborted'],
  ['lock held % 0s -- true', '--wait', '--wait-timeout', 4, 'held'],
  ['once held % 0s -- true', '--wait', '--wait-timeout', 4, 'held'],
  ['elect held second % 0s', '--wait', '--wait-timeout', 4, 'held'],
  ['wait-safe-to-stop % n9', '--id', '--node-id', 2, 'not to n9'],
  ['node --config FILE % n9', '--id', '--node-id', 2, 'n9'],
  ['up --storage embedded % FOLDER', '--data', '--data-dir', 2, brokenFile],
])('%s has the same effect with %s and %s', async (line, old, present, code, text) => {
  for (const name of [old, present]) {
    const ended = await latchkey(line.replace('%', name));
    expect([ended.code, ended.stdout + ended.stderr], name).toEqual([code, expect.stringContaining(text)]);
  }
});

it.each(['--key', '--exact'])('kv watch %s passes over a longer key', async (name) => {
  const { revision } = await client.kv.put('app/ab', 'longer');
  await client.kv.put('app/a', 'exact');
  const words = ['kv', 'watch', 'app/a', name, '--from-revision', String(revision)];
  const watch = start(words, { LATCHKEY_ENDPOINTS: cluster.url('n1') });
  expect(await watch.nextLine()).toMatch(/ put app\/a exact$/);
});
