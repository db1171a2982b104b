import type { Latchkey, LockHandle } from '@latchkey/sdk';
import { chances } from '../../support/chances.js';
import type { ServiceCluster } from '../../support/service-cluster.js';
import type { Model } from './model.js';

export const NODES = ['n1', 'n2', 'n3'];
const NAMESPACES = ['billing', 'shop'];
const WORKERS_PER_REPLICA = 3;
const FOR_EVER_MS = 3_600_000;

type Use = {
  readonly names: readonly string[];
  readonly isShared?: true;
  readonly handle: (client: Latchkey) => Pick<LockHandle, 'acquire'>;
};
type Replica = { readonly client: Latchkey; isRunning: boolean; hang: Promise<void> | null };

const usesOf = (id: number): readonly Use[] => [
  { names: ['a'], handle: (client) => client.lock('a') },
  { names: ['b'], handle: (client) => client.lock('b') },
  { names: ['b', 'c'], handle: (client) => client.lockAll(['b', 'c']) },
  { names: ['pool'], handle: (client) => client.semaphore('pool', { permits: 2 }) },
  { names: ['catalog'], isShared: true, handle: (client) => client.rwLock('catalog').read() },
  { names: ['catalog'], handle: (client) => client.rwLock('catalog').write() },
  // Only callers of one client want this lock, so its waiters never reach a queue.
  { names: [`own/${id}`], handle: (client) => client.lock(`own/${id}`) },
  { names: [`own/${id}`], handle: (client) => client.lock(`own/${id}`) },
];

/** Replicas that contend for locks and follow settings, and an operator. With `hasIncidents`, holds hang and values are bad. */
export class Fleet {
  private readonly replicas: Replica[] = [];
  private readonly chance: (below: number) => number;
  private startedCount = 0;

  constructor(
    private readonly cluster: ServiceCluster,
    private readonly model: Model,
    private readonly options: { readonly seed: number; readonly hasIncidents: boolean },
  ) {
    this.chance = chances(options.seed);
  }

  async start(): Promise<void> {
    const operator = await this.cluster.connect(NODES);
    for (const namespace of NAMESPACES) await this.cluster.settle(operator.config(namespace).set('limit', 1));
    for (let count = 2 + this.chance(3); count > 0; count -= 1) await this.startReplica();
    for (const namespace of NAMESPACES) void this.operate(operator, namespace);
  }

  /** Starts a replica, and stops the oldest. The first one stays, so that the settings always have a reader. */
  async deploy(): Promise<void> {
    await this.startReplica();
    const [old] = this.replicas.splice(1, 1);
    if (old === undefined) return;
    old.isRunning = false;
    void old.client.close().catch(() => undefined);
  }

  private sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.cluster.clock.setTimer(ms, resolve));
  }

  private async startReplica(): Promise<void> {
    const id = (this.startedCount += 1);
    const client = await this.cluster.connect([...NODES.slice(id % 3), ...NODES.slice(0, id % 3)]);
    const replica: Replica = { client, isRunning: true, hang: null };
    this.replicas.push(replica);
    for (const namespace of NAMESPACES) {
      const apply = async (value: unknown): Promise<void> => {
        if (namespace === 'shop') await replica.hang;
        if ((value as { limit: number }).limit < 0) throw new Error('limit must not be negative');
      };
      // A bad value keeps it from starting.
      const live = client.config(namespace).live('', { apply, hookTimeoutMs: FOR_EVER_MS });
      live.then((started) => started.on('error', () => undefined)).catch(() => undefined);
    }
    for (let count = 0; count < WORKERS_PER_REPLICA; count += 1) void this.work(replica, usesOf(id));
    // These wait for ever on purpose.
    for (const name of ['long/leader', 'partitions/feeds', 'cron/report'])
      client
        .lock(name)
        .acquire()
        .catch(() => undefined);
    client
      .election('scheduler')
      .campaign('me')
      .catch(() => undefined);
    client
      .timedLock('cart', { ttlMs: FOR_EVER_MS })
      .acquire()
      .catch(() => undefined);
    void this.probe(replica);
  }

  /** A lock that is held for good, and only ever tried. */
  private async probe(replica: Replica): Promise<void> {
    for (; replica.isRunning; await this.sleep(9_000))
      await replica.client
        .lock('tried')
        .tryAcquire()
        .catch(() => null);
  }

  private async work(replica: Replica, uses: readonly Use[]): Promise<void> {
    const { chance, model } = this;
    for (; replica.isRunning; await this.sleep(100 + chance(chance(4) === 0 ? 40_000 : 3_000))) {
      const use = uses[chance(uses.length)] as Use;
      const abort = new AbortController();
      const patienceMs = 200 + chance(20_000);
      const options = [{}, { waitMs: patienceMs }, { waitMs: patienceMs }, { signal: abort.signal }][chance(4)];
      const timer = this.cluster.clock.setTimer(patienceMs, () => abort.abort());
      const waited = model.waits(use.names);
      const lock = await use
        .handle(replica.client)
        .acquire(options)
        .catch(() => null);
      timer.cancel();
      waited(lock !== null);
      if (lock === null) continue;
      lock.signal.addEventListener('abort', model.holds(use.names, use.isShared));
      const isHung = this.options.hasIncidents && chance(12) === 0;
      await this.sleep(isHung ? 65_000 + chance(120_000) : chance(chance(6) === 0 ? 40_000 : 2_000));
      await lock.release().catch(() => undefined);
    }
  }

  private async operate(operator: Latchkey, namespace: string): Promise<void> {
    const { chance, model } = this;
    const config = operator.config(namespace);
    const set = async (key: string, value: number): Promise<void> => {
      while ((await config.set(key, value, { force: true }).catch(() => null)) === null) await this.sleep(100);
    };
    const rollOut = (value: number) => (): Promise<unknown> =>
      config
        .rollout([{ key: 'limit', value }], { stages: [1, '100%'], bakeMs: 1_000 + chance(70_000) })
        .then((rollout) => rollout.done())
        .catch(() => undefined);
    const goOnWriting = async (): Promise<void> => {
      for (let count = 2 + chance(10); count > 0; count -= 1) await this.sleep(12_000).then(() => set('note', count));
    };
    const storeBadValue = async (): Promise<void> => {
      await set('limit', -1);
      model.rejects(namespace);
      await goOnWriting();
      await set('limit', 1);
      model.recovers(namespace);
    };
    const hangInstance = async (): Promise<void> => {
      let resume = (): void => undefined;
      const [first] = this.replicas as [Replica];
      first.hang = new Promise((resolve) => (resume = resolve));
      await set('limit', 2 + chance(1_000_000));
      model.fallsBehind(namespace);
      await goOnWriting();
      resume();
      model.catchesUp(namespace);
    };
    const incidents = this.options.hasIncidents
      ? [storeBadValue, namespace === 'shop' ? hangInstance : storeBadValue]
      : [];
    const episodes = [goOnWriting, rollOut(-1), rollOut(5 + chance(100)), ...incidents, ...incidents];
    for (;;) {
      await this.sleep(5_000 + chance(20_000));
      await episodes[chance(episodes.length)]?.();
    }
  }
}
