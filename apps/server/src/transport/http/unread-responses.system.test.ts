import { get, type IncomingMessage } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { waitFor } from '../../../../../test/support/wait-for.js';
import { callNode } from '../../test-support/http-call.js';
import { startMemoryNode } from '../../test-support/memory-node.js';

/** Six times as long in JSON: more than the kernel keeps of an answer. */
const VALUE = '\u0001'.repeat(100_000);
const KEYS = 25;
/** Their 60 MB are just below the limit. */
const FIRST_CLIENTS = 4;
/** Together they ask for 540 MB more. */
const BURST_CLIENTS = 36;
const LISTING = '/v1/kv?prefix=large/';

it('clients over HTTP that ask for much and read nothing cost others their reads for a while, and not the node its memory', async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.stop());
  for (let key = 0; key < KEYS; key += 1) await callNode(node.url, 'PUT', `/v1/kv/large%2F${key}`, { value: VALUE });
  const readHeaders = () =>
    new Promise<IncomingMessage>((resolve, reject) => {
      get(`${node.url}${LISTING}`, { agent: false }, resolve).on('error', reject);
    });
  const first = await Promise.all(Array.from({ length: FIRST_CLIENTS }, readHeaders));
  expect(first.filter(({ statusCode }) => statusCode === 200)).toHaveLength(FIRST_CLIENTS);
  const burst = await Promise.all(Array.from({ length: BURST_CLIENTS }, readHeaders));
  // A response counts by its stored size until it is encoded, so a few get through.
  expect(burst.filter(({ statusCode }) => statusCode !== 503).length).toBeLessThan(BURST_CLIENTS / 3);
  const readByAnother = () => callNode(node.url, 'GET', LISTING);
  expect(await readByAnother()).toMatchObject({ status: 503, body: { code: 'OVERLOADED', retry: 'safe' } });
  // What costs little to answer goes on.
  expect(await callNode(node.url, 'PUT', '/v1/kv/small', { value: 'x' })).toMatchObject({ status: 200 });
  for (const response of [...first, ...burst]) response.destroy();
  await waitFor('room again', async () => ((await readByAnother()).status === 200 ? true : null));
});
