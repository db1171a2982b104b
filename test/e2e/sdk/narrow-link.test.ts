import { connect } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { slowLinkTo } from '../../support/slow-link.js';

const LARGE = 'x'.repeat(100_000);
const copiesIn = ({ sentBytes }: { sentBytes: number }): number => Math.floor(sentBytes / LARGE.length);

let node: MemoryNode;
let port: number;
beforeAll(async () => {
  node = await startMemoryNode();
  port = Number(new URL(node.url).port);
});
afterAll(() => node.stop());

it('uploads a first write once, although it outlasts the session and would hold up a new connection', async () => {
  const link = await slowLinkTo(port, { bytesPerMs: LARGE.length / 12_000, queueMs: 4_000 });
  await using client = await connect({ endpoints: [link.url], requestTimeoutMs: 60_000 });
  await client
    .config('first-write')
    .import(JSON.stringify({ small: 1 }) + ' '.repeat(LARGE.length), { format: 'json' });
  expect(copiesIn(link.up)).toBe(1);
});
