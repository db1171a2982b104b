// @module-tag postgres
import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { InvariantViolation, logIndex, term } from '@latchkey/raft';
import { LogStoreError, type CopyWatch } from '@latchkey/replica';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { queryOnce } from '../../../test/support/postgres.js';
import { TcpProxy } from '../../../test/support/tcp-proxy.js';
import { microtasksDone } from '../../../test/support/virtual-clock.js';
import { LockWatch } from './connection/lock-watch.js';
import { StoreConnection } from './connection/store-connection.js';
import { PendingConfirmations } from './identity/pending-confirmations.js';
import type { PostgresLogStore, PostgresLogStoreOptions } from './postgres-log-store.js';
import { createPostgresStores } from './postgres-stores.js';
import { STORE_TABLE } from './schema-names.js';
import {
  append,
  CLUSTER,
  command,
  failureOf,
  indicesOf,
  loadedStoreAt,
  meta,
  N1,
  storeAt,
} from './test-support/log-stores.js';
import { emptyStoreUrl, newHistory } from './test-support/reused-database.js';

const VOTE = { currentTerm: term(2), votedFor: N1 };
const OURS = { nodeId: N1, clusterId: CLUSTER };
const isEnded = ({ lostReason, dataSource }: StoreConnection): boolean =>
  lostReason !== null || !dataSource.isInitialized;

afterEach(() => void vi.restoreAllMocks());

/** A loaded store behind a proxy. It starts no spare checks, which would decide some outcomes on a busy machine. */
async function setUp(options: Partial<PostgresLogStoreOptions> = {}) {
  vi.spyOn(PendingConfirmations.prototype as unknown as { planSpare(): void }, 'planSpare').mockReturnValue();
  const direct = await emptyStoreUrl();
  const url = new URL(direct);
  const proxy = await TcpProxy.into(url);
  const store = storeAt(url.href, { ...OURS, ...options });
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  const open = vi.spyOn(StoreConnection, 'open');
  const lastOpened = (): Promise<StoreConnection> => open.mock.results.at(-1)?.value;
  await store.load();
  /** Holds back the responses, until the returned function is called. */
  const hold = async (call: () => void): Promise<() => void> => {
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => (release = resolve));
    await new Promise<void>((arrived) => {
      proxy.delayReplies(() => (arrived(), released));
      call();
    });
    proxy.delayReplies(async () => undefined);
    return release;
  };
  return { direct, proxy, store, open, lastOpened, hold, connection: await lastOpened() };
}

const codeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => 'ok',
    (error: unknown) => (error instanceof InvariantViolation ? error.message : Object(error).code),
  );

describe('a confirmation', () => {
  it.each(['write', 'confirmation'])('is not served by a %s that began before it', async (kind) => {
    const { direct, store, hold } = await setUp();
    const calls: Promise<unknown>[] = [];
    const release = await hold(() =>
      calls.push(codeOf(kind === 'write' ? store.persist(append(command(1))) : store.confirmClaim())),
    );
    await loadedStoreAt(direct);
    calls.push(codeOf(store.confirmClaim()));
    release();
    expect([store.overlapsConfirmations, ...(await Promise.all(calls))]).toEqual([true, 'ok', 'fenced']);
    expect([await codeOf(store.confirmClaim()), await codeOf(store.persist(append())), store.claim]).toEqual([
      'fenced',
      'fenced',
      null,
    ]);
  });

  it('shares the statement of a write of the same turn, and a write waits for one in flight', async () => {
    const { store, connection, hold } = await setUp();
    const query = vi.spyOn(connection.client, 'query');
    await Promise.all([store.confirmClaim(), store.confirmClaim(), store.persist(append(command(1)))]);
    await setImmediate();
    expect(query).toHaveBeenCalledOnce();
    const calls: Promise<unknown>[] = [];
    const release = await hold(() => calls.push(store.confirmClaim()));
    calls.push(store.persist(append(command(2))));
    expect([await codeOf(store.persist(append())), query.mock.calls.length]).toEqual([
      expect.stringContaining('concurrent'),
      2,
    ]);
    release();
    await Promise.all(calls);
    expect(indicesOf((await store.load()).entries)).toEqual([1, 2]);
  });

  it('lets the write after a slow one go first, and be its proof', async () => {
    const { store, connection, hold } = await setUp();
    const query = vi.spyOn(connection.client, 'query');
    const calls: Promise<unknown>[] = [];
    const release = await hold(() =>
      calls.push(
        store.persist(append(command(1))).then(async () => (await microtasksDone(), store.persist(append(command(2))))),
      ),
    );
    calls.push(store.confirmClaim());
    setTimeout(release, 120);
    await Promise.all(calls);
    await store.load();
    expect(query).toHaveBeenCalledTimes(2);
  });

  it('on a new connection counts only if that finds the claim', async () => {
    const { direct, store, open } = await setUp();
    const { confirmations } = store as unknown as { confirmations: { spare(signal: AbortSignal): Promise<boolean> } };
    const check = (): Promise<boolean> => confirmations.spare(new AbortController().signal);
    open.mockRejectedValueOnce(new Error('too many connections'));
    expect([await check(), await check()]).toEqual([false, true]);
    await loadedStoreAt(direct);
    await codeOf(store.confirmClaim());
    expect(await codeOf(check())).toBe('fenced');
  });
});

describe('a call', () => {
  it('is a bug before a load, during one, and after a close', async () => {
    const store = storeAt(await emptyStoreUrl());
    const notLoaded = expect.stringContaining('before it was loaded');
    expect([await codeOf(store.persist(append())), await codeOf(store.confirmClaim()), store.lastClaim]).toEqual([
      notLoaded,
      notLoaded,
      null,
    ]);
    expect(await Promise.all([store.load(), store.load()].map(codeOf))).toEqual([
      'ok',
      expect.stringContaining('concurrent'),
    ]);
    expect(await codeOf(store.persist(append(command(2))))).toContain('expected entry 1');
    await store.persist(append(command(1)));
    await store.close();
    expect([await codeOf(store.load()), store.claim]).toEqual([expect.stringContaining('closed'), null]);
  });

  it.each(['persist', 'requireClusterVersion', 'confirmClaim'] as const)(
    'of %s whose response is lost has an unknown outcome, if it writes',
    async (method) => {
      const { proxy, store, hold, connection } = await setUp();
      const calls = {
        persist: () => store.persist(append(command(1))),
        requireClusterVersion: () => store.requireClusterVersion(9),
        confirmClaim: () => store.confirmClaim(),
      };
      let outcome: Promise<unknown> | undefined;
      const destroy = vi.spyOn(connection, 'destroy');
      const release = await hold(() => void (outcome = codeOf(calls[method]())));
      proxy.cut();
      release();
      expect([await outcome, destroy.mock.calls.length]).toEqual([
        method === 'confirmClaim' ? 'unavailable' : 'outcomeUnknown',
        1,
      ]);
      await store.load();
      await store.confirmClaim();
    },
  );

  it('has not happened if its connection was lost before, and times out on a silent one', async () => {
    const { proxy, store, connection } = await setUp({ persistTimeoutMs: 50 });
    proxy.cut();
    await expect.poll(() => isEnded(connection), { interval: 5 }).toBe(true);
    const { code, message } = await failureOf(store.persist(append(command(1))));
    expect([code, message]).toEqual(['unavailable', expect.stringContaining(`${proxy.port}`)]);
    expect(await codeOf(store.persist(append()))).toContain('after a failure');
    proxy.close();
    expect(await codeOf(store.load())).toBe('unavailable');
    proxy.pass();
    await store.load();
    proxy.blackhole();
    expect(await codeOf(store.persist(append(command(1))))).toBe('outcomeUnknown');
  });

  it('of a replaced process is fenced, even if it would be a bug', async () => {
    const { direct, store } = await setUp();
    await loadedStoreAt(direct);
    expect([
      await codeOf(store.persist(append(command(2)))),
      await codeOf(store.load()),
      await codeOf(store.reset(newHistory())),
    ]).toEqual(['fenced', 'fenced', 'fenced']);
  });

  it('for a cluster version takes a statement only for a new format, or for a confirmation', async () => {
    const { direct, store, lastOpened } = await setUp();
    await store.requireClusterVersion(9);
    await store.persist(append(command(1)));
    await store.load();
    const query = vi.spyOn((await lastOpened()).client, 'query');
    await store.requireClusterVersion(9);
    await store.persist(append(command(2)));
    expect([query.mock.calls.length, await queryOnce(direct, `SELECT format FROM ${STORE_TABLE}`)]).toEqual([
      1,
      [{ format: 15 }],
    ]);
    await loadedStoreAt(direct);
    expect(await Promise.all([store.confirmClaim(), store.requireClusterVersion(9)].map(codeOf))).toEqual([
      'fenced',
      'fenced',
    ]);
  });
});

describe('what the database has confirmed', () => {
  it('follows writes, snapshots, loads and a reset, and is lowered before a write that removes entries', async () => {
    const url = await emptyStoreUrl();
    const { logStore, checkpoints } = createPostgresStores({ ...OURS, url });
    const store = logStore as PostgresLogStore;
    onTestFinished(() => store.close());
    const shortenLog = vi.spyOn(store.confirmed, 'shortenLog');
    await store.load();
    await store.persist({ ...append(command(1), command(2), command(3)), hardState: VOTE });
    await store.persist({ ...append(), truncateFrom: logIndex(3) });
    expect(store.confirmed.logEnd).toMatchObject({ term: 2, lastIndex: 2, checkpointIndex: 0 });
    await checkpoints.installSnapshot({
      staging: await checkpoints.stageSnapshot(meta(5)),
      hardState: null,
      keepsTail: false,
    });
    await store.persist(append(command(6)));
    const next = storeAt(url, { ...OURS, claimedAs: store.owner });
    expect([await next.load(), shortenLog.mock.calls]).toMatchObject([
      { hardState: VOTE, checkpoint: meta(5) },
      [[2], [5]],
    ]);
    const { logEnd } = next.confirmed;
    expect([logEnd, next.claim]).toEqual([store.confirmed.logEnd, next.lastClaim]);
    expect(logEnd).toMatchObject({ term: 2, lastIndex: 6, checkpointIndex: 5 });
    const history = newHistory();
    await next.reset(history);
    expect([next.confirmed.logEnd, next.claim]).toEqual([
      { storeId: history.storeId, term: 0, lastIndex: 0, checkpointIndex: 0 },
      null,
    ]);
  });

  it('tells a rollback from a takeover, and only a rollback lets the process claim again', async () => {
    const { direct, store, proxy, lastOpened } = await setUp();
    const other = await StoreConnection.open(direct, 'latchkey n1 identity');
    onTestFinished(() => other.end());
    const [fenced, away] = [new LogStoreError('fenced', 'fenced'), new LogStoreError('unavailable', 'away')];
    const before = store.lastClaim;
    await store.claimIfRolledBack(other);
    expect([store.lastClaim, await store.explain(fenced), isEnded(await lastOpened())]).toEqual([before, fenced, true]);
    await queryOnce(direct, `UPDATE ${STORE_TABLE} SET epoch = epoch - 1, owner = '${randomUUID()}'`);
    const foreign = Object.assign(new Error('not of the store'), { code: 'fenced' });
    expect([await store.explain(away), await store.explain(foreign)]).toEqual([away, foreign]);
    expect(await failureOf(store.confirmClaim())).toMatchObject({ code: 'corrupt', isRollback: true });
    await store.claimIfRolledBack(other);
    expect(await queryOnce(direct, `SELECT owner FROM ${STORE_TABLE}`)).toEqual([{ owner: store.owner }]);
    proxy.close();
    expect([await store.explain(fenced), await failureOf(store.reset(newHistory()))]).toMatchObject([
      { code: 'unavailable', message: expect.stringContaining(`${proxy.port}`) },
      { code: 'unavailable' },
    ]);
    await store.close();
    expect(await store.explain(fenced)).toBe(fenced);
  });
});

describe('a load', () => {
  it("under a standby's claim fails if another process has the store, and ends its connection", async () => {
    const { direct, lastOpened, open } = await setUp();
    const count = open.mock.calls.length;
    expect(await codeOf(storeAt(direct, { ...OURS, claimedAs: randomUUID() }).load())).toBe('fenced');
    await lastOpened();
    expect(isEnded(await open.mock.results[count]?.value)).toBe(true);
  });

  it('is fenced if another process claims the store between its claim and its reads', async () => {
    const { direct, store, proxy } = await setUp();
    const watcher = await StoreConnection.open(direct, 'latchkey n1 identity');
    onTestFinished(() => watcher.end());
    const nextEpoch = (store.lastClaim?.epoch ?? 0) + 1;
    // The response to the commit of the claim waits for the rival's.
    proxy.delayReplies(async () => {
      const { rowCount } = await watcher.client.query(`SELECT FROM ${STORE_TABLE} WHERE epoch = ${nextEpoch}`);
      if (rowCount === 1) await loadedStoreAt(direct);
    });
    expect([await codeOf(store.load()), store.claim]).toEqual(['fenced', null]);
  });

  it('and each write need the admission of the database, and companions come and go with the store', async () => {
    const calls: string[] = [];
    const note = (name: string) => async (): Promise<void> => void calls.push(name);
    const assertAdmitted = vi.fn<() => void>();
    const copies: Partial<CopyWatch> = { assertSameTables: note('tables'), admit: note('admit'), assertAdmitted };
    const { store, connection, lastOpened } = await setUp({
      copies: copies as CopyWatch,
      takePreviewedRows: () => (calls.push('rows'), []),
    });
    store.setCompanions({ close: note('close') }, { connect: note('connect'), close: note('close') });
    calls.length = 0;
    await store.load();
    const latest = await lastOpened();
    await store.close();
    expect([...calls, isEnded(connection), isEnded(latest)]).toEqual([
      'connect',
      'tables',
      'admit',
      'rows',
      'close',
      'close',
      true,
      true,
    ]);
    const refused = await setUp({ copies: copies as CopyWatch });
    assertAdmitted.mockImplementation(() => {
      throw new LogStoreError('unavailable', 'a copy');
    });
    expect([await codeOf(refused.store.persist(append(command(1)))), (await refused.store.load()).entries]).toEqual([
      'unavailable',
      [],
    ]);
  });

  it('tells the watch of a slow call who claims the store, and whether a reload waits', async () => {
    type Caller = { owner(): string | null; delaysReload(): boolean };
    const store = storeAt(await emptyStoreUrl());
    const during = vi.spyOn(LockWatch.prototype, 'during');
    const seen = (): unknown[] => {
      const { caller } = during.mock.contexts.at(-1) as { caller: Caller };
      return [caller.owner(), caller.delaysReload()];
    };
    const watched = (meanwhile?: () => Promise<void>): Promise<unknown[]> =>
      store.unblocked({} as StoreConnection, async () => (await meanwhile?.(), seen()));
    const results = [
      await watched(),
      await store.load().then(seen),
      await store.load().then(seen),
      await watched(),
      await watched(() => store.close()),
    ];
    expect(results).toEqual([[null, false], ...[false, true, false, true].map((delays) => [store.owner, delays])]);
  });
});
