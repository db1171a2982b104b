import { describe, expect, it } from 'vitest';
import { createManagedDatabase } from '../../../support/managed-postgres.js';
import { PostgresServer } from '../../../support/replicated-postgres.js';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { clientOf, PairProcess } from '../pair.js';

const HOUR = { ttlMs: 3_600_000 };

describe('timed holds, when the active process dies with the primary', { tags: ['postgres'] }, () => {
  it.each([
    ['a standby', 'complete', 'ended the leases'],
    ['a new process', 'stale', 'started a new history'],
  ])('last if %s finds them on a %s replica', async (successor, state, outcome) => {
    await using primary = await PostgresServer.start();
    await using replica = await primary.replica();
    const url = new URL((await createManagedDatabase(primary.url)).url);
    await using wire = await TcpProxy.into(url);
    const active = await PairProcess.start(url.href);
    const standby = successor === 'a standby' ? await PairProcess.start(url.href) : null;
    await using holder = await clientOf(active, ...(standby === null ? [] : [standby]));
    const [hold, plain] = [await holder.timedLock('import', HOUR).acquire(), await holder.lock('job').acquire()];
    await replica.catchUp(primary);
    if (state === 'stale') await replica.detach();
    const lost = state === 'stale' ? await holder.timedLock('late', HOUR).acquire() : null;
    await primary.crash();
    await active.program.stop('SIGKILL');
    wire.moveTo(replica.port);
    await replica.promote();
    const next = standby ?? (await PairProcess.start(url.href, { LATCHKEY_CLIENT_PORT: String(active.port) }));
    await next.active();
    expect(next.program.output).toContain(outcome);

    await using rival = await clientOf(next);
    expect(await rival.timedLock('import', HOUR).tryAcquire()).toBeNull();
    expect(await rival.timedLock('import', HOUR).resume(hold.id)).toMatchObject({ fencingToken: hold.fencingToken });
    await expect.poll(() => plain.signal.aborted && lost?.signal.aborted !== false).toBe(true);
    expect(await rival.timedLock(['job', 'late'], HOUR).tryAcquire()).not.toBeNull();
    await hold.extend({ ttlMs: 2_000 });
    expect((await rival.lock('import').acquire()).fencingToken).toBeGreaterThan(10 ** 13);
    expect(hold.signal.aborted).toBe(true);
  });
});
