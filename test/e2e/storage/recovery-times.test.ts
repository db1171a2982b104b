import { LogStoreError } from '@latchkey/replica';
import { MemoryLogStore } from '@latchkey/storage-memory';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { createStores } from '../../../apps/server/src/adapters/adapters.js';
import { readSettings } from '../../../apps/server/src/settings/read-settings.js';
import { ServiceCluster } from '../../support/service-cluster.js';

// The times of docs/operate/failures.md, in virtual time and with a server's default timeouts.
// The database-failures* tests cause the same failures in Postgres.
const STALL_MS = 3_000;
const ABANDON_MS = 6_000;
const MAX_RELOAD_PAUSE_MS = 2_000;
const STEP_MS = 10;
/** One heartbeat interval, as seen by a test that checks once per step. */
const HEARTBEAT_MS = 150 + STEP_MS;
/** Election timers are drawn from one to two election timeouts. */
const ELECTION_MS = 1_200;
/** For the SDK to notice that its node has stopped serving, and to repeat the write. */
const RETRY_MS = 1_000;
/** Long enough for the pause between reloads to reach its maximum. */
const OUTAGE_MS = 21_000;
const NODES = ['n1', 'n2', 'n3'];

/** Stands in for a call of a node's log store. */
type Fault = <Result>(call: () => Promise<Result>) => Promise<Result>;

const works: Fault = (call) => call();
const refuses: Fault = () => Promise.reject(new LogStoreError('unavailable', 'refused'));
const disconnects = (): Promise<never> => Promise.reject(new LogStoreError('outcomeUnknown', 'no response'));

afterEach(() => void vi.restoreAllMocks());

/** n1 leads, and the client is connected to it. */
async function start() {
  const faults = new Map<string, { readonly persist: Fault; readonly load?: Fault }>();
  const loads = vi.spyOn(MemoryLogStore.prototype, 'load');
  const cluster = await new ServiceCluster({}, 'manual').start();
  const stores = [...new Set(loads.mock.contexts)];
  for (const id of NODES) {
    const store = stores.shift() as MemoryLogStore;
    const [persist, load] = [store.persist.bind(store), store.load.bind(store)];
    store.persist = (batch) => (faults.get(id)?.persist ?? works)(() => persist(batch));
    store.load = () => (faults.get(id)?.load ?? works)(load);
  }
  const client = await cluster.connect(NODES);
  const { clock } = cluster;
  const status = (id: string) => cluster.at(id).node.replica.status();

  /** Virtual time until the condition holds. */
  async function msUntil(condition: () => boolean): Promise<number> {
    const startMs = clock.nowMs();
    await clock.advance(0);
    while (!condition() && clock.nowMs() < startMs + OUTAGE_MS) await clock.advance(STEP_MS);
    return clock.nowMs() - startMs;
  }

  return {
    cluster,
    faults,
    /** Resolves to the virtual time that a write took. */
    write(): Promise<number> {
      const startMs = clock.nowMs();
      return client.kv.put('key', 'value').then(
        () => clock.nowMs() - startMs,
        () => Infinity,
      );
    },
    msUntilStepDown: () => msUntil(() => status('n1').role !== 'leader'),
    /** Ends the faults, and waits until every node is ready and has applied the whole log. */
    msUntilRecovery(): Promise<number> {
      faults.clear();
      const hasAll = (id: string) => NODES.every((other) => status(id).lastApplied >= status(other).lastLogIndex);
      return msUntil(() => NODES.every((id) => cluster.at(id).node.isReady && hasAll(id)));
    },
  };
}

describe('a leader whose database', () => {
  it.each([
    ['is stopped, read-only or out of connections', { persist: refuses, load: refuses }],
    ['is full, so that only writes fail', { persist: refuses }],
  ])('%s steps down at once, and is back with the first reload after the repair', async (_name, fault) => {
    const { cluster, faults, write, msUntilStepDown, msUntilRecovery } = await start();
    faults.set('n1', fault);
    const writeMs = write();
    expect(await msUntilStepDown()).toBeLessThanOrEqual(STEP_MS);
    await cluster.clock.advance(OUTAGE_MS);
    expect(await writeMs).toBeLessThanOrEqual(ELECTION_MS + RETRY_MS);
    expect(await msUntilRecovery()).toBeLessThanOrEqual(MAX_RELOAD_PAUSE_MS + HEARTBEAT_MS);
  });

  it.each([
    ['completes', works, ABANDON_MS - 1_000, HEARTBEAT_MS],
    ['is abandoned', disconnects, OUTAGE_MS, MAX_RELOAD_PAUSE_MS + HEARTBEAT_MS],
  ])('hangs or is locked until the write %s steps down after 3 s', async (_name, end: Fault, outageMs, recoveryMs) => {
    const { cluster, faults, write, msUntilStepDown, msUntilRecovery } = await start();
    const hangMs = Math.min(outageMs, ABANDON_MS);
    const hang = new Promise<void>((resolve) => void cluster.clock.setTimer(hangMs, resolve));
    faults.set('n1', { persist: (call) => hang.then(() => end(call)), load: refuses });
    const writeMs = write();
    expect(Math.abs((await msUntilStepDown()) - STALL_MS)).toBeLessThanOrEqual(STEP_MS);
    await cluster.clock.advance(outageMs - STALL_MS);
    expect(await msUntilRecovery()).toBeLessThanOrEqual(recoveryMs);
    expect(await cluster.settle(writeMs)).toBeLessThanOrEqual(ABANDON_MS);
  });

  it('is Postgres tells its store to abandon a write after 6 s', async () => {
    // The store connects only when it is loaded.
    const settings = readSettings({
      LATCHKEY_STORAGE: 'postgres',
      LATCHKEY_DATABASE_URL: 'postgres://127.0.0.1/unused',
    });
    expect((await createStores(settings)).logStore).toHaveProperty('options.persistTimeoutMs', ABANDON_MS);
  });
});

describe.each<[string, Fault]>([
  ['before', disconnects],
  ['after', (call) => call().then(disconnects)],
])('a connection that is lost %s a commit', (_when, cut) => {
  it.each([
    ['the leader', 'an election', 'n1', ELECTION_MS + RETRY_MS],
    ['the follower that the quorum needs', 'a heartbeat', 'n2', HEARTBEAT_MS],
  ])('of %s delays a write by %s', async (_who, _what, id, limitMs) => {
    const { cluster, faults, write, msUntilRecovery } = await start();
    if (id === 'n2') cluster.isolate('n3');
    faults.set(id, { persist: (call) => cut(call).finally(() => faults.clear()) });
    expect(await cluster.settle(write())).toBeLessThanOrEqual(limitMs);
    expect(faults.size).toBe(0);
    cluster.network.heal();
    expect(await msUntilRecovery()).toBeLessThanOrEqual(HEARTBEAT_MS);
  });
});

it('a cluster whose databases all stopped serves again after one reload and one election', async () => {
  const { cluster, faults, write, msUntilRecovery } = await start();
  for (const id of NODES) faults.set(id, { persist: refuses, load: refuses });
  const writeMs = write();
  await cluster.clock.advance(OUTAGE_MS);
  expect(await writeMs).toBe(Infinity);
  expect(await msUntilRecovery()).toBeLessThanOrEqual(MAX_RELOAD_PAUSE_MS + ELECTION_MS);
  expect(await cluster.settle(write())).toBeLessThanOrEqual(RETRY_MS);
});
