import { describe, expect, it, onTestFinished } from 'vitest';
import { createManagedDatabase } from '../../../support/managed-postgres.js';
import { queryOnce } from '../../../support/postgres.js';
import { PostgresServer } from '../../../support/replicated-postgres.js';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { dump, restore } from './dumps.js';
import { expectNewHistory, expectRaisedTokens, expectSameHistory, ManualProcess, serve } from './manual-process.js';

const NO_FUNCTIONS = 'REVOKE EXECUTE ON FUNCTION pg_control_system, pg_walfile_name FROM PUBLIC';

async function owned<Resource extends AsyncDisposable>(starting: Promise<Resource>): Promise<Resource> {
  const resource = await starting;
  onTestFinished(async () => resource[Symbol.asyncDispose]());
  return resource;
}

/** An active process with a lock, on a primary behind an address that can move. */
async function production({ isPair = true, setup = '', variables = {} } = {}) {
  const primary = await owned(PostgresServer.start());
  const database = await createManagedDatabase(primary.url);
  await queryOnce(database.superuserUrl, setup);
  const url = new URL(database.url);
  const wire = await owned(TcpProxy.into(url));
  const standby = new ManualProcess(url.href);
  if (isPair) await standby.beat();
  const ownUrl = new URL(url);
  const activeLink = await owned(TcpProxy.into(ownUrl));
  const active = await serve(ownUrl.href, variables);
  const kept = await active.lock();
  const moveTo = async (server: PostgresServer): Promise<void> => {
    await primary.crash();
    wire.moveTo(server.port);
    activeLink.pass();
  };
  /** Returns the step that promotes a replica with what the primary has now. */
  const replicate = async (): Promise<() => Promise<void>> => {
    const replica = await owned(primary.replica());
    await replica.catchUp(primary);
    await replica.detach();
    return () => replica.promote().then(() => moveTo(replica));
  };
  /** The same for a snapshot of the disk, which keeps every fingerprint. */
  const snapshot = async (): Promise<() => Promise<void>> => {
    const files = await primary.baseBackup();
    return async () => moveTo(await owned(PostgresServer.startOn(files)));
  };
  return { primary, database, activeLink, url: url.href, active, standby, kept, moveTo, replicate, snapshot };
}

describe.each([
  ['all functions', ''],
  ['neither timeline nor system identifier', NO_FUNCTIONS],
])('a server that offers %s', { tags: ['postgres'] }, (_what, setup) => {
  it('keeps its history through a failover that both processes have survived, and for their successor', async () => {
    const { url, active, standby, kept, replicate } = await production({ setup });
    await (
      await replicate()
    )();
    await standby.beat();
    await active.beat();
    const last = await expectSameHistory(active, kept);
    await expectSameHistory(await serve(url), last);
  });

  it('starts a new history on a stale replica, under a new process', async () => {
    const { url, active, kept, replicate } = await production({ setup });
    const promote = await replicate();
    const last = await active.lock();
    await active.stop();
    await promote();
    await expectNewHistory(await serve(url), kept, last);
  });
});

describe('a promoted replica', { tags: ['postgres'] }, () => {
  it('starts a new history if it lacks a write of the active process', async () => {
    const { active, standby, kept, replicate } = await production();
    const promote = await replicate();
    const last = await active.lock();
    await promote();
    await standby.beat();
    await active.refusesAsCopy();
    await expectNewHistory(await active.serve(), kept, last);
  });

  it.each(['reports', 'is gone'])(
    'starts a new history if it lacks the takeover of a standby that %s',
    async (fate) => {
      const { active, activeLink, standby, kept, replicate } = await production();
      activeLink.close();
      const promote = await replicate();
      const last = await (await standby.serve()).lock();
      await promote();
      await (fate === 'reports' ? standby.beat() : standby.stop());
      await active.beat();
      await active.refusesAsCopy();
      await expectNewHistory(await active.serve(), kept, last);
    },
  );

  it('confirms no renewal on a spare connection while the old primary is silent', async () => {
    const { primary, activeLink, active, standby, kept } = await production();
    const replica = await owned(primary.replica());
    await replica.promote();
    activeLink.silenceOpenConnections();
    activeLink.moveTo(replica.port);
    await (await standby.serve()).call('DELETE', `/v1/leases/${kept.lease}`);
    await expect(active.call('PUT', `/v1/leases/${kept.lease}/keepalive`)).rejects.toThrow(
      /UNAVAILABLE|NO_LEADER|NO_QUORUM|TIMEOUT/,
    );
    activeLink.cut();
  });

  it('keeps the leases of a single process, but raises its tokens above those of one that it never saw', async () => {
    const { url, active, activeLink, kept, replicate } = await production({ isPair: false });
    activeLink.close();
    const promote = await replicate();
    const unseen = await serve(url);
    const last = await unseen.lock();
    await promote();
    await active.beat();
    await active.refusesAsCopy();
    const next = await (await active.serve()).lock();
    expect(next.token).toBeGreaterThan(last.token);
    expect(await active.holds(kept)).toBe(true);

    await unseen.beat();
    await active.refusesAsCopy();
    await expectNewHistory(await active.serve(), kept, next);
  });

  it('ends the leases but keeps the history id if only a standby has survived', async () => {
    const { active, standby, kept, replicate } = await production();
    await standby.beat();
    const historyId = await active.historyId();
    const promote = await replicate();
    const last = await active.lock();
    await active.stop();
    await promote();
    await expectNewHistory(await standby.serve(), kept, last);
    expect(await standby.historyId()).toBe(historyId);
  });

  it('gets another history id and lineage under processes that never saw the original', async () => {
    const { primary, url, active } = await production();
    const historyId = await active.historyId();
    const replica = await owned(primary.replica());
    await replica.promote();
    const clone = await serve(Object.assign(new URL(url), { port: replica.port }).href);
    expect(await clone.historyId()).not.toBe(historyId);
    expect(clone.guard.watch.lineage).not.toBe(active.guard.watch.lineage);
  });

  it('is noticed if it predates the setting', async () => {
    const { url, active, kept, replicate } = await production({
      isPair: false,
      variables: { LATCHKEY_STANDBY: 'false' },
    });
    const promote = await replicate();
    const last = await active.lock();
    await active.stop();
    await promote();
    await expectNewHistory(await serve(url), kept, last);
  });
});

describe('the files of a server', { tags: ['postgres'] }, () => {
  it.each([true, false])(
    'continue their tokens after crash recovery under running processes (pair: %s)',
    async (isPair) => {
      const { primary, url, active, standby, kept } = await production({ isPair });
      await primary.crash();
      await primary.restart();
      if (isPair) await standby.beat();
      await active.beat();
      const last = await expectSameHistory(active, kept);
      await active.stop();
      await expectSameHistory(await serve(url), last);
    },
  );

  it('raise their tokens after a restart that no process has seen, and keep the rest', async () => {
    const { primary, url, active, kept } = await production();
    const before = await active.call('PUT', '/v1/kv/a', { value: 'old' });
    const historyId = await active.historyId();
    await active.stop();
    await primary.restart();
    const next = await serve(url);
    await expectRaisedTokens(next, kept, kept);
    await next.call('PUT', '/v1/kv/a', { value: 'new' });
    expect(await next.call('GET', `/v1/kv/a?revision=${Number(before['revision'])}`)).toMatchObject({ value: 'old' });
    expect(await next.historyId()).toBe(historyId);
  });

  it('issue no token twice, however often one copy of them is started', async () => {
    const { url, active, kept, snapshot } = await production({ isPair: false });
    const rollBacks = [await snapshot(), await snapshot()];
    let last = await active.lock();
    await active.stop();
    for (const rollBack of rollBacks) {
      await rollBack();
      const next = await serve(url);
      await expect(next.call('GET', `/v1/kv/a?revision=${last.token}`)).rejects.toThrow('COMPACTED');
      expect(
        (await next.call('GET', `/v1/kv/locks/${kept.lease}/${kept.lease}?revision=${kept.token}`))['key'],
      ).toContain(kept.lease);
      await expect(next.call('GET', `/v1/watch?fromRevision=${last.token + 1}`)).rejects.toThrow('COMPACTED');
      expect(await next.holds(last)).toBe(false);
      last = await expectRaisedTokens(next, kept, last);
      await next.stop();
    }
  });

  it('raise their tokens if a standby knows no more than they hold, and the active process is gone', async () => {
    const { active, standby, kept, snapshot } = await production();
    await standby.beat();
    const rollBack = await snapshot();
    const last = await active.lock();
    await active.stop();
    await rollBack();
    await expectRaisedTokens(await standby.serve(), kept, last);
  });

  it('raise their tokens if a standby that may have taken over is gone', async () => {
    const { active, activeLink, standby, kept, snapshot } = await production();
    activeLink.close();
    const rollBack = await snapshot();
    const last = await (await standby.serve()).lock();
    await standby.stop();
    await rollBack();
    await active.beat();
    await active.refusesAsCopy();
    await expectRaisedTokens(await active.serve(), kept, last);
  });

  it('raise their tokens if they predate the setting, and have not served in this run', async () => {
    const variables = { LATCHKEY_STANDBY: 'false' };
    const { url, active, kept, snapshot } = await production({ isPair: false, variables });
    const rollBack = await snapshot();
    const last = await active.lock();
    await active.stop();
    await rollBack();
    await expectRaisedTokens(await serve(url), kept, last);
  });

  it('start a new history each time they are recovered to one point in time', async () => {
    const { primary, url, active, moveTo } = await production();
    const backups = [await primary.baseBackup(), await primary.baseBackup()];
    await active.call('PUT', '/v1/config/app/limit', { value: 5 });
    const kept = await active.lock();
    await queryOnce(primary.url, `SELECT pg_create_restore_point('noon')`);
    await active.call('PUT', '/v1/config/app/limit', { value: 6 });
    let last = await active.lock();
    await active.stop();
    for (const files of backups) {
      const recovered = await owned(primary.recover(files, 'noon'));
      await moveTo(recovered);
      const process = await serve(url);
      last = await expectNewHistory(process, kept, last);
      expect(await process.call('GET', '/v1/config/app/limit')).toMatchObject({ value: 5 });
      await process.stop();
    }
  });

  it.each(['active', 'standby'] as const)('are a copy if the %s process has seen more', async (survivor) => {
    const story = await production();
    const rollBack = await story.snapshot();
    const last = await story.active.lock();
    await story.standby.beat();
    await rollBack();
    await expectNewHistory(await story[survivor].serve(), story.kept, last);
  });

  it('are a copy if a stopped process on this machine has noted more', async () => {
    const { primary, url, active, kept, snapshot } = await production();
    const rollBack = await snapshot();
    const last = await active.lock();
    await primary.crash();
    await active.stop();
    await rollBack();
    await expectNewHistory(await serve(url, {}, active.machine), kept, last);
  });

  it.each(['an operator', 'a late process'])('keep the locks that they hold until %s knows of a loss', async (who) => {
    const { url, active, standby, kept, snapshot } = await production();
    const rollBack = await snapshot();
    const lost = await active.lock();
    await standby.beat();
    await active.stop();
    await rollBack();
    const unaware = await serve(url);
    const last = await expectRaisedTokens(unaware, kept, lost);
    await (who === 'an operator' ? queryOnce(url, `UPDATE latchkey.store SET store_id = 'copy'`) : standby.beat());
    await unaware.refusesAsCopy();
    await expectNewHistory(await unaware.serve(), kept, last);
  });
});

describe('a move to another server by a dump', { tags: ['postgres'] }, () => {
  it.each(['active', 'standby'] as const)(
    'keeps the locks if both processes see it, and the %s one serves next',
    async (next) => {
      const story = await production();
      const { primary, database, active, standby, kept } = story;
      const target = await owned(PostgresServer.startOn(await primary.baseBackup()));
      const adminUrl = Object.assign(new URL(database.adminUrl), { port: target.port }).href;
      const historyId = await active.historyId();
      const last = await active.lock();
      await standby.beat();
      await restore({ ...database, adminUrl }, await dump(database), '--clean');
      await story.moveTo(target);
      await standby.beat();
      await active.beat();
      await active.refusesAsCopy();
      await expectRaisedTokens(await story[next].serve(), kept, last);
      expect([await story[next].holds(last), await story[next].historyId()]).toEqual([true, historyId]);
    },
  );
});
