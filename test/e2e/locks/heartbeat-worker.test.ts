import { spawn } from 'node:child_process';
import { describe, expect, it, onTestFinished } from 'vitest';
import type * as Sdk from '@latchkey/sdk';
import { connect as connectHere } from '@latchkey/sdk';
import { runCli } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { PATIENT_CLIENT, SHORT_TIMEOUT_MS, SHORT_TTL_MS } from '../../support/stalls.js';

const STALL_MS = 3 * SHORT_TTL_MS;
/** The built SDK: only there is the worker's file one that Node can load. */
const BUILT_SDK = new URL('../../../dist/sdk/apps/sdk/src/index.js', import.meta.url).href;

describe('heartbeat from a worker thread', () => {
  it('keeps the lock of a process whose event loop stands still for three times the TTL', async () => {
    const { connect } = (await import(/* @vite-ignore */ BUILT_SDK)) as typeof Sdk;
    await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
    const holder = await connect({ endpoints: cluster.endpoints, sessionTtlMs: SHORT_TTL_MS });
    const other = await connect({ endpoints: cluster.endpoints, ...PATIENT_CLIENT });
    try {
      expect((await holder.status()).heartbeat).toBe('worker');
      const lock = await holder.lock('stalled').acquire();

      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);

      lock.assertHeld();
      expect(await other.lock('stalled').tryAcquire()).toBeNull();
      await lock.release();
    } finally {
      await Promise.all([holder.close(), other.close()]);
    }
  });
});

describe('a leader whose main thread hangs', () => {
  /** It hangs until its standard input ends. */
  async function startHungLeader(options: Sdk.ConnectOptions, flags: readonly string[] = []) {
    const script = `
      import { readFileSync } from 'node:fs';
      import { connect } from '${BUILT_SDK}';
      const client = await connect(${JSON.stringify({ ...options, clientName: 'hung', sessionTtlMs: SHORT_TTL_MS })});
      await client.lease({ ttlMs: ${SHORT_TTL_MS} });
      const leadership = await client.election('boss').campaign('hung');
      console.log('leading');
      readFileSync(0);
      console.log(leadership.remainingMs > 0 ? 'still leading' : 'deposed');
      await client.lock('next').acquire();
      console.log('working');`;
    const child = spawn(process.execPath, [...flags, '--input-type=module', '--eval', script]);
    onTestFinished(() => void child.kill('SIGKILL'));
    const leader = { stdout: '', stderr: '', wake: () => child.stdin.end() };
    for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (text) => (leader[name] += text));
    await expect.poll(() => leader.stdout).toContain('leading');
    return leader;
  }

  it('goes on leading by default, and is shown on stderr, by instances and by doctor', async () => {
    await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
    const { endpoints } = cluster;
    const leader = await startHungLeader({ endpoints });
    const listed = async () => (await runCli(endpoints, ['instances'])).stdout;
    await expect.poll(() => leader.stderr).toMatch(/LATCHKEY_STALLED.*set maxStallMs/);
    await expect.poll(listed).toContain('latchkey/stalled-since=');
    expect((await runCli(endpoints, ['doctor'])).stdout).toMatch(/main thread of hung .* blocked since/);
    leader.wake();
    await expect.poll(() => leader.stdout).toContain('still leading');
    await expect.poll(listed).not.toContain('stalled');
  });

  it('prints nothing under --no-warnings', async () => {
    await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
    const { endpoints } = cluster;
    const leader = await startHungLeader({ endpoints, maxStallMs: SHORT_TIMEOUT_MS }, ['--no-warnings']);
    await using other = await connectHere({ endpoints });
    await other.election('boss').campaign('other', { waitMs: 30_000 });
    expect(leader.stderr).toBe('');
  });

  it('loses all its leases after maxStallMs, knows that on waking, and works again', async () => {
    await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
    const { endpoints } = cluster;
    const leader = await startHungLeader({ endpoints, maxStallMs: SHORT_TIMEOUT_MS });
    await using other = await connectHere({ endpoints });
    await other.election('boss').campaign('other', { waitMs: 30_000 });
    expect(leader.stderr).toContain('exceeds maxStallMs');
    await expect.poll(async () => (await fetch(`${endpoints[0]}/v1/leases`)).json()).toMatchObject({ leases: [{}] });
    leader.wake();
    await expect.poll(() => leader.stdout).toContain('deposed\nworking');
  });
});
