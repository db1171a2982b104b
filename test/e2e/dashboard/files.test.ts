import { afterAll, beforeAll, expect, it } from 'vitest';
import { ServerCluster } from '../../support/server-cluster.js';

const MAX_FIRST_LOAD_BYTES = 400_000;

let cluster: ServerCluster;
let root = '';
beforeAll(async () => {
  cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
  root = `${cluster.url('n1')}/ui/`;
});
afterAll(() => cluster[Symbol.asyncDispose]());

it('serves the page and its files compressed, within the size budget and under a strict policy', async () => {
  const page = await fetch(root);
  const names = (await page.text()).match(/(?<=(src|href)=")[^"]+/g) ?? [];
  const files = await Promise.all(names.map((name) => fetch(new URL(name, root), { method: 'HEAD' })));
  expect(names.filter((name) => name.startsWith('./'))).toEqual(expect.arrayContaining([expect.stringMatching(/js$/)]));
  let bytes = 0;
  for (const { status, headers } of [page, ...files]) {
    expect([status, headers.get('content-encoding')]).toEqual([200, 'gzip']);
    expect(headers.get('content-security-policy')).toMatch(/^default-src 'none'(; [a-z-]+ '(self|none|script)')+$/);
    bytes += Number(headers.get('content-length'));
  }
  expect(bytes).toBeLessThanOrEqual(MAX_FIRST_LOAD_BYTES);
  expect(page.headers.get('cache-control')).toBe('no-cache');
});

it('serves no other file of the bundle', async () => {
  expect((await fetch(`${root}..%2Fmain.js`)).status).toBe(404);
});
