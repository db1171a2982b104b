import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { connect, type Latchkey } from '@latchkey/sdk';
import { describe, expect, it, onTestFinished } from 'vitest';
import { EventStreamReader } from '../../../apps/server/src/test-support/event-stream-reader.js';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { scratchDirectory } from '../../support/scratch.js';

const folder = scratchDirectory();
const HISTORY_CHANGED = { code: 'COMPACTED', details: { reason: 'historyChanged' } };

type Cluster = { readonly url: string; readonly client: Latchkey; readonly recreate: () => Promise<void> };

/** A node in memory, which comes back empty under the same address and cluster id. */
async function startCluster(): Promise<Cluster> {
  const settings = { LATCHKEY_CLIENT_PORT: String((await freePorts(1))[0]) };
  let node = await startMemoryNode(settings);
  const client = await connect({ endpoints: [node.url] });
  onTestFinished(() => client.close().then(() => node.stop()));
  const recreate = async (): Promise<void> => {
    await node.stop();
    node = await startMemoryNode(settings);
  };
  return { url: node.url, client, recreate };
}

describe('a cluster that is recreated under its clients', () => {
  it('resets or ends everything that an SDK client follows', async () => {
    const { url, client, recreate } = await startCluster();
    const config = client.config('app');
    for (const value of [1, 2, 3]) await config.set('old', value);
    const leadership = await client.election('e').campaign('old');
    const live = await config.live('');
    live.on('error', () => undefined);
    const [changes, keys, leaders] = [config.watch(), client.kv.watch('k'), client.election('e').observe()];
    await Promise.all([changes.opened, keys.opened, leaders.next()]);
    const reasons: string[] = [];
    client.on('historyChanged', ({ reason }) => reasons.push(reason));

    await recreate();
    await callNode(url, 'PUT', '/v1/config/app/new', { value: 1 });

    await expect.poll(() => live.value).toEqual({ old: 3, new: 1 });
    expect((await changes.next()).value).toMatchObject({ type: 'reset', entries: [{ key: 'new' }] });
    await expect(keys.next()).rejects.toMatchObject(HISTORY_CHANGED);
    await expect.poll(() => leadership.signal.aborted).toBe(true);
    await client.election('e').campaign('new');
    expect((await leaders.next()).value?.value).toBe('new');
    await config.set('new', 2);
    expect((await changes.next()).value).toMatchObject({ type: 'set', value: 2 });
    expect(reasons).toHaveLength(1);
  });

  it('does not replace a last-known-good file with nothing, even at a higher revision', async () => {
    const { url, client, recreate } = await startCluster();
    await client.config('app').set('checkout', false);
    const options = { lastKnownGoodFile: join(folder, 'app.json') };
    (await client.config('app').live('', options)).close();
    await recreate();
    for (const value of ['1', '2', '3']) await callNode(url, 'PUT', '/v1/kv/other', { value });
    await using restarted = await connect({ endpoints: [url] });
    const live = await restarted.config('app').live('', options);
    live.on('error', () => undefined);
    await expect.poll(() => restarted.config('app').status()).toMatchObject({ instances: [{ state: 'rejected' }] });
    expect(live.value).toEqual({ checkout: false });
  });

  it('does not drop a setting of a last-known-good file because another was stored first', async () => {
    const { url, client, recreate } = await startCluster();
    await client.config('app').import('on: false\nmax: 5', { format: 'yaml' });
    const options = { lastKnownGoodFile: join(folder, 'stopped.json') };
    (await client.config('app').live('', options)).close();
    await recreate();
    for (const value of [7, 8, 6]) await callNode(url, 'PUT', '/v1/config/app/max', { value });
    await using restarted = await connect({ endpoints: [url] });
    for (const report of [false, true]) {
      using live = await restarted.config('app').live('', { ...options, report });
      live.on('error', () => undefined);
      expect(live.value).toEqual({ on: false, max: 6 });
    }
  });

  it('is noticed by its id when no revision is lower than before', async () => {
    const { url, client, recreate } = await startCluster();
    const keys = client.kv.watch('k');
    await keys.opened;
    await recreate();
    await callNode(url, 'PUT', '/v1/kv/k', { value: 'of the new history' });
    await expect(keys.next()).rejects.toMatchObject(HISTORY_CHANGED);
  });

  it('resets or refuses event streams that resume from the old history', async () => {
    const { url, client, recreate } = await startCluster();
    const oldId = (await client.status()).node?.historyId;
    await recreate();
    await callNode(url, 'PUT', '/v1/config/app/new', { value: 1 });
    const newId = (await client.status()).node?.historyId;
    const firstEvent = async (query: string, headers: Record<string, string>): Promise<unknown> => {
      const stream = await EventStreamReader.open(`${url}/v1/config/app/watch${query}`, headers);
      return (await stream.until(1).finally(() => stream.close()))[0]?.data;
    };
    for (const [query, id] of [
      [`?historyId=${oldId}`, '1'],
      ['', '9'],
    ] as const) {
      const headers = { 'last-event-id': id };
      expect(await firstEvent(query, headers)).toMatchObject({ type: 'reset', entries: [{ key: 'new' }] });
      expect((await callNode(url, 'GET', `/v1/watch${query}`, undefined, headers)).body).toMatchObject(HISTORY_CHANGED);
    }
    expect(await firstEvent(`?historyId=${newId}`, { 'last-event-id': '1' })).toMatchObject({ type: 'set' });
  });

  it('resets a standard EventSource, whose events still carry plain revisions', { tags: ['posix'] }, async () => {
    const { url, client, recreate } = await startCluster();
    const program = `
      const source = new EventSource('${url}/v1/config/app/watch');
      source.onopen = () => console.log('open');
      process.stdin.resume(); // Its reconnection timer does not keep the process alive.
      source.onmessage = ({ data, lastEventId }) => console.log(JSON.parse(data).type, lastEventId);`;
    const child = spawn(process.execPath, ['--experimental-eventsource', '--no-warnings', '--eval', program]);
    onTestFinished(() => void child.kill('SIGKILL'));
    const lines: string[] = [];
    createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
    await expect.poll(() => lines).toEqual(['open']);
    const { revision } = await client.kv.put('config/app/a', '1');
    await expect.poll(() => lines).toHaveLength(2);
    const success = ['b', 'c'].map((key) => ({ op: 'put', key: `config/app/${key}`, value: '1' }));
    await callNode(url, 'POST', '/v1/txn', { success });
    await expect.poll(() => lines).toEqual(['open', `set ${revision}`, `set ${revision}`, `set ${revision + 1}`]);

    // It must not reconnect before the new history has passed its revision.
    child.kill('SIGSTOP');
    await recreate();
    for (let value = 0; value <= revision; value += 1) await callNode(url, 'PUT', '/v1/config/app/new', { value });
    child.kill('SIGCONT');

    await expect.poll(() => lines.slice(4)).toEqual(['open', expect.stringMatching(/^reset \d+$/)]);
  });
});
