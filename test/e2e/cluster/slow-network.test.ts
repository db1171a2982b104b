import dns from 'node:dns';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect } from '@latchkey/sdk';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { callCli } from '../../support/in-process-cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { slowLinkTo } from '../../support/slow-link.js';
import { SHORT_TIMEOUT_MS } from '../../support/stalls.js';
import { loopbackServer } from '../../support/tcp-proxy.js';

let node: MemoryNode;
let port: number;
beforeAll(async () => {
  node = await startMemoryNode();
  port = Number(new URL(node.url).port);
});
afterAll(() => node.stop());

/** Resolves every name to loopback, after the delay. Returns the names that were looked up. */
function slowResolver(delayMs: number): unknown[] {
  const hosts: unknown[] = [];
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((...[host, , respond]: unknown[]) => {
    hosts.push(host);
    setTimeout(() => (respond as Function)(null, [{ address: '127.0.0.1', family: 4 }]), delayMs).unref();
  });
  onTestFinished(() => spy.mockRestore());
  // For the child process in which doctor looks names up.
  const preload = `import dns from 'node:dns';
    dns.lookup = (host, options, respond) => setTimeout(respond, ${delayMs}, null, [{ address: '127.0.0.1', family: 4 }]);`;
  vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(preload)}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  return hosts;
}

it('connects in three round trips after those of TCP: the upgrade, the login and the session', async () => {
  const link = await slowLinkTo(port, { delayMs: 300 });
  await using _client = await connect({ endpoints: [link.url] });
  expect(link.roundTrips[0]).toBe(3);
});

it('keeps its connection through an upload whose first 32 KiB take longer than a probe', async () => {
  const link = await slowLinkTo(port, {});
  await using client = await connect({ endpoints: [link.url] });
  const reasons: string[] = [];
  client.on('disconnected', ({ reason }) => reasons.push(reason));
  link.bytesPerMs = 12;
  await client.kv.put('slow-upload', new Uint8Array(40 * 1024));
  expect(reasons).toEqual([]);
});

describe('settings that take longer to load than the time-out of a request', () => {
  const LARGE = 'x'.repeat(100_000);
  const options = { requestTimeoutMs: SHORT_TIMEOUT_MS };
  const bytesPerMs = LARGE.length / (1.5 * SHORT_TIMEOUT_MS);

  it('reach a live object that has started from its file', async () => {
    await using admin = await connect({ endpoints: [node.url] });
    const lastKnownGoodFile = join(scratchDirectory(), 'settings.json');
    await admin.config('from-file').set('small', 1);
    (await admin.config('from-file').live('', { lastKnownGoodFile })).close();
    await admin.config('from-file').set('large', LARGE);

    const link = await slowLinkTo(port, { bytesPerMs });
    await using client = await connect({ endpoints: [link.url], ...options });
    const live = await client.config('from-file').live('', { lastKnownGoodFile });
    await expect.poll(() => Object.keys(live.value).sort()).toEqual(['large', 'small']);
  });

  it('reach a live object of several layers, which reads them again after a change', async () => {
    await using admin = await connect({ endpoints: [node.url] });
    await admin.config('base').set('large', LARGE);
    const link = await slowLinkTo(port, {});
    await using client = await connect({ endpoints: [link.url], ...options });
    const live = await client.layers(['base', 'layer']).live('');
    link.bytesPerMs = bytesPerMs;
    await admin.config('layer').set('small', 1);
    await expect.poll(() => Object.keys(live.value).sort()).toEqual(['large', 'small']);
  });

  it('do not keep an aborted watch running beyond that time-out', async () => {
    await using admin = await connect({ endpoints: [node.url] });
    await admin.config('aborted').set('large', LARGE);
    const link = await slowLinkTo(port, {});
    await using client = await connect({ endpoints: [link.url], ...options });
    const stop = new AbortController();
    const watch = client.layers(['aborted', 'above']).watch('', { signal: stop.signal });
    await watch.opened;
    link.bytesPerMs = bytesPerMs / 2;
    const next = watch.next();
    await admin.config('above').set('small', 1);
    setTimeout(() => stop.abort(), SHORT_TIMEOUT_MS / 2);
    // The change would be reported if the read ran to its end.
    expect(await next).toMatchObject({ done: true });
  });

  it('reach a watch whose revision has been compacted', async () => {
    const own = await startMemoryNode();
    onTestFinished(() => own.stop());
    await using admin = await connect({ endpoints: [own.url] });
    const { revision: fromRevision } = await admin.config('compacted').set('large', LARGE);
    await admin.kv.compact((await admin.kv.put('later', 'value')).revision);
    const link = await slowLinkTo(Number(new URL(own.url).port), { bytesPerMs });
    await using client = await connect({ endpoints: [link.url], ...options });
    const { value } = await client.config('compacted').watch('', { fromRevision })[Symbol.asyncIterator]().next();
    expect(value).toMatchObject({ type: 'reset', entries: [{ key: 'large' }] });
  });
});

it('starts partitions whose checkpoints take longer to load than the time-out of a request', async () => {
  const count = 12;
  const saved = 'x'.repeat(20_000);
  const untilAborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener('abort', resolve));
  {
    await using first = await connect({ endpoints: [node.url] });
    let savedCount = 0;
    await first.partitions('slow', { count }).join(async ({ save, signal }) => {
      await Promise.all([untilAborted(signal), save(saved).then(() => (savedCount += 1))]);
    });
    await expect.poll(() => savedCount).toBe(count);
  }
  const link = await slowLinkTo(port, { bytesPerMs: (count * saved.length) / (2 * SHORT_TIMEOUT_MS) });
  await using second = await connect({ endpoints: [link.url], requestTimeoutMs: SHORT_TIMEOUT_MS });
  const checkpoints: unknown[] = [];
  await second.partitions('slow', { count }).join(async ({ checkpoint, signal }) => {
    checkpoints.push(checkpoint);
    await untilAborted(signal);
  });
  await expect.poll(() => checkpoints.filter((each) => each === saved).length).toBe(count);
});

it('observes a leader whose value takes longer to load than the time-out of a request', async () => {
  const value = 'x'.repeat(100_000);
  await using candidate = await connect({ endpoints: [node.url] });
  await candidate.election('slow').campaign(value);
  const link = await slowLinkTo(port, { bytesPerMs: value.length / (1.5 * SHORT_TIMEOUT_MS) });
  await using client = await connect({ endpoints: [link.url], requestTimeoutMs: SHORT_TIMEOUT_MS });
  await using leaders = client.election('slow').observe();
  expect((await leaders.next()).value?.value).toBe(value);
});

it('connects after a single slow look-up', async () => {
  const hosts = slowResolver(1_500);
  await using _client = await connect({ endpoints: [`http://sdk.test:${port}`] });
  expect(hosts).toEqual(['sdk.test']);
});

it('lets doctor name a slow look-up that succeeds', async () => {
  const ownLookups = slowResolver(1_000);
  const { stdout } = await callCli([`http://doctor.test:${port}`], ['doctor']);
  expect(stdout).toMatch(/responds, but the DNS look-up took \d+ ms.*\n.*name servers/);
  expect(stdout).not.toContain('proxy');
  expect(ownLookups).toEqual([]);
});

it.each([
  ['the DNS look-up', 'http://hung.test', 'name servers'],
  ['the TLS handshake', 'https://127.0.0.1', 'packet loss'],
  ['a response', 'http://127.0.0.1', 'Start the node'],
])('names %s in the time-outs of the SDK and the CLI', async (step, host, action) => {
  const silent = (await loopbackServer()).on('connection', (socket) => socket.resume().on('error', () => undefined));
  onTestFinished(() => void silent.close());
  slowResolver(600_000);
  const endpoints = [`${host}:${(silent.address() as AddressInfo).port}`];
  const [failure, doctor, write] = await Promise.all([
    connect({ endpoints, requestTimeoutMs: 2_000 }).catch((error) => error.details.endpoints),
    callCli(endpoints, ['doctor', '--timeout', '2s']),
    callCli(endpoints, ['transfer-leader', '--timeout', '2s']),
  ]);
  for (const text of [failure, doctor.stdout, write.stderr]) expect(text).toContain(`waiting for ${step}`);
  expect(doctor.stdout).toContain(action);
});
