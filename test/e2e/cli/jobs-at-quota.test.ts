import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '@latchkey/sdk';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { LATCHKEY, startShell } from '../../support/shell.js';

const QUOTA_BYTES = 2 ** 20;

let node: MemoryNode;
beforeAll(async () => {
  node = await startMemoryNode({ LATCHKEY_QUOTA_BYTES: String(QUOTA_BYTES) });
});
afterAll(() => node.stop());

async function start() {
  const client = await connect({ endpoints: [node.url] });
  const makeRoom = () => Promise.all(['filler/', 'once/filler/'].map((prefix) => client.kv.delete({ prefix })));
  onTestFinished(() => makeRoom().then(() => client.close()));
  const fill = async (): Promise<string> => {
    for (let index = 0; ; index += 1) {
      const error = await client.kv.put(`filler/${index}`, 'x'.repeat(QUOTA_BYTES / 4)).catch((refusal) => refusal);
      if (error.code === 'QUOTA_EXCEEDED') return 'done';
    }
  };
  /** Also uses up the margin for records, as the results of many runs could. */
  const overfill = async (): Promise<string> => {
    const keys = [0, 1, 2, 3].map((index) => `once/filler/${index}`);
    for (const key of keys) await client.lock(key).acquire();
    await fill();
    for (const key of keys) await client.kv.put(key, 'x'.repeat(QUOTA_BYTES / 2));
    return 'done';
  };
  return {
    client,
    fill,
    overfill,
    makeRoom,
    warn: vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined),
  };
}

it('a runOnce that fills the quota is recorded, the next does not run, and locks and elections go on', async () => {
  const { client, fill } = await start();
  expect(await client.runOnce('filling', fill)).toBe('done');
  await using other = await connect({ endpoints: [node.url] });
  const work = vi.fn<() => void>();
  expect(await other.runOnce('filling', work)).toBe('done');
  await expect(other.runOnce('next', work)).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
  expect(work).not.toHaveBeenCalled();
  await using _lock = await other.lock('invoices').acquire();
  await using _leadership = await other.election('relay').campaign('here');
  expect((await client.lock('invoices').inspect()).holders[0]?.instance).toMatchObject({ pid: process.pid });
});

it('runOnce keeps its lock until there is room for the record, so that no waiter repeats the work', async () => {
  const { client, overfill, makeRoom, warn } = await start();
  const work = vi.fn(async () => {
    await expect.poll(async () => (await client.lock('once/kept').inspect()).queue).toHaveLength(1);
    return overfill();
  });
  await using other = await connect({ endpoints: [node.url] });
  const calls = Promise.all([client, other].map((each) => each.runOnce('kept', work)));
  await Promise.race([calls, expect.poll(() => JSON.stringify(warn.mock.calls)).toContain('once/kept has run')]);
  await makeRoom();
  expect(await calls).toEqual(['done', 'done']);
  expect(work).toHaveBeenCalledOnce();
});

it('runOnce says that the work is done when its signal ends that wait', async () => {
  const { client, overfill } = await start();
  const stop = new AbortController();
  const call = client.runOnce('stopped', () => overfill().then(() => stop.abort()), { signal: stop.signal });
  await expect(call).rejects.toMatchObject({
    code: 'QUOTA_EXCEEDED',
    message: expect.stringContaining('once/stopped has run'),
    details: { hasRun: true },
  });
});

it('latchkey once says that the command has run, and waits for room', { tags: ['linux', 'script'] }, async () => {
  const { client, overfill, makeRoom } = await start();
  const script = `echo started; until ${LATCHKEY} kv get once/filler/3 >/dev/null 2>&1; do sleep 0.1; done`;
  const shell = startShell(`exec ${LATCHKEY} once command -- sh -c '${script}' 2>&1`, {
    pty: false,
    endpoints: [node.url],
  });
  await shell.shows(/started/);
  await overfill();
  await shell.shows(/once\/command has run/);
  await makeRoom();
  expect(await shell.ended).toMatchObject({ code: 0 });
  expect(await client.kv.get('once/command')).not.toBeNull();
});

it('a cron run that ends at the quota records its outcome', async () => {
  const { client, fill } = await start();
  await client.kv.put('cron/full', '2020-01-01T00:00:00.000Z');
  const work = () => fill().then(() => Promise.reject(new Error('no paper'.repeat(9))));
  await using _job = await client.cron('full', '@yearly', work, { catchUp: true, logger: { warn() {}, error() {} } });
  const lastRun = async () => (await client.kv.get('latchkey-jobs/full/run'))?.json();
  await expect.poll(lastRun).toMatchObject({ outcome: 'failed' });
});

it("a job's history gives way when little of the quota is free, and a requested run still reports", async () => {
  const { client } = await start();
  const events = Array.from({ length: 30 }, (_, atMs) => ({ kind: 'paused', author: 'on-call', atMs }));
  await client.kv.put('latchkey-jobs/tight/history', JSON.stringify({ events }));
  for (const index of [0, 1, 2]) await client.kv.put(`filler/${index}`, 'x'.repeat(QUOTA_BYTES / 4));
  const warn = vi.fn<(line: string) => void>();
  await using _job = await client.cron('tight', '0 0 29 2 *', () => undefined, { logger: { warn, error: warn } });
  expect(await client.job('tight').run()).toMatchObject({ outcome: 'succeeded' });
  expect(await client.job('tight').history()).toMatchObject([{ outcome: 'succeeded' }]);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('keeps a shorter history')]]);
});
