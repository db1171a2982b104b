import { connect, type Latchkey } from '@latchkey/sdk';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { runCli, start } from '../../support/cli.js';
import type { Ended } from '../../support/launcher/program.js';

let node: MemoryNode;
let client: Latchkey;
beforeAll(async () => {
  node = await startMemoryNode();
  client = await connect({ endpoints: [node.url] });
});
afterAll(async () => {
  await client.close();
  await node.stop();
});

const cli = (words: string): Promise<Ended> => runCli([node.url], words.split(' '));
const tryLock = (words: string): Promise<Ended> => cli(`lock ${words} --wait-timeout 0s -- true`);

it('says that it shows a client once, however many of its calls wait', async () => {
  const held = await client.lock('busy').acquire();
  await using other = await connect({ endpoints: [node.url] });
  const calls = Array.from({ length: 8 }, () => other.lock('busy').run(() => undefined));
  await expect.poll(async () => (await client.lock('busy').inspect()).queue).toHaveLength(1);
  const { stdout, stderr } = await cli('locks busy');
  expect(stdout).toMatch(/^LOCK .*\nbusy +held .*\nbusy +waits, place 1 .*\n$/);
  expect(stderr).toContain('A client shows once');
  await held.release();
  await Promise.all(calls);
});

it('joins readers, names the busy one of several locks, and prints the history', async () => {
  await client.rwLock('catalog').read();
  expect((await tryLock('catalog --shared --lock-delay 5s')).code).toBe(0);
  expect(await tryLock('free --also catalog')).toMatchObject({
    code: 4,
    stderr: expect.stringContaining('lock catalog is held'),
  });
  expect((await cli('locks catalog --history')).stdout).toMatch(/released +shared.*"host".*\n.*still held +shared/);
});

it('takes permits by weight', async () => {
  await client.semaphore('gpu', { permits: 3 }).acquire();
  expect((await tryLock('gpu --permits 3 --weight 2')).code).toBe(0);
  expect((await tryLock('gpu --permits 3 --weight 3')).code).toBe(4);
  expect((await tryLock('gpu --permits 4')).stderr).toContain('in use with 3 permits, not 4');
});

it('watches a lock until Ctrl-C', { tags: ['posix'] }, async () => {
  const watch = start(['locks', 'watched', '--watch', '--json'], { LATCHKEY_ENDPOINTS: node.url });
  expect(JSON.parse(await watch.nextLine())).toMatchObject({ holders: [] });
  const lock = await client.lock('watched').acquire({ owner: 'me' });
  expect(JSON.parse(await watch.nextLine())).toMatchObject({ holders: [{ owner: 'me' }] });
  await lock.release();
  expect(JSON.parse(await watch.nextLine())).toMatchObject({ holders: [] });
  watch.child.kill('SIGINT');
  expect((await watch.ended).code).toBe(0);
});
