import { Test, type TestingModule } from '@nestjs/testing';
import { Latchkey, LatchkeyError } from '@latchkey/sdk';
import type { TestCluster } from '@latchkey/testing';
import { vi } from 'vitest';
import { LatchkeyModule } from '../../../apps/sdk/src/nest/index.js';
import { random } from './random.js';
import { Observer, pause, Worker, WorkerModule } from './workload.js';

const STEP_MS = 100;
const SESSION_TTL_MS = 3_000;
const GRANTS = [
  { permission: 'lock', resource: 'lock', name: '*' },
  { permission: 'lock', resource: 'election', name: '*' },
  { permission: 'read', resource: 'key', name: 'cron/' },
  { permission: 'write', resource: 'key', name: 'cron/' },
  { permission: 'read', resource: 'config', name: '*' },
] as const;

export type Replica = { readonly app: TestingModule; readonly worker: Worker; readonly client: Latchkey };

const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)];

/** Three replicas on a test cluster. The application's timers and the cluster's clock move in step. */
export class FaultRun {
  readonly observer = new Observer();
  readonly replicas = new Map<string, Replica>();
  /** For each replica's life: from when to when it was up. */
  readonly lives: { fromMs: number; toMs: number; worker: Worker }[] = [];
  count = 0;
  readonly #busy = new Map<string, Promise<unknown>>();
  readonly #killed = new Set<string>();

  constructor(
    private readonly cluster: TestCluster,
    private readonly admin: Latchkey,
  ) {}

  async pass(durationMs: number, eachStep?: () => void) {
    for (let ms = 0; ms < durationMs; ms += STEP_MS) {
      eachStep?.();
      await vi.advanceTimersByTimeAsync(STEP_MS);
      await this.cluster.advanceTime(STEP_MS);
    }
  }

  /** Lets time pass until the promise settles. */
  async finish<Result>(what: string, promise: Promise<Result>) {
    const state = { isSettled: false };
    void promise.finally(() => (state.isSettled = true)).catch(() => undefined);
    for (let ms = 0; !state.isSettled; ms += STEP_MS) {
      if (ms > 60_000) throw new Error(`${what} did not end`);
      await this.pass(STEP_MS);
    }
    return promise;
  }

  /** Calls a locked method on one replica, and sometimes changes the setting. */
  load() {
    const worker = pick([...this.replicas.values()])?.worker;
    const id = Math.floor(random() * 2);
    if (random() < 0.1) this.#background('setting', () => this.changeSetting());
    if (worker === undefined) return;
    const calls = [
      () => worker.write(id),
      // An unrelated call in the holder's async context, as a promise queue would start it.
      () =>
        worker.write(
          id,
          () =>
            [...this.replicas.values()].some((each) => each.worker === worker) &&
            this.#expectRefusals(worker.write(id)),
        ),
      () => worker.read(id),
      () => worker.print(),
      () => worker.post(),
      () => worker.poll(),
    ];
    if (random() < 0.6) this.#expectRefusals(pick(calls)?.());
  }

  async changeSetting() {
    const shop = this.admin.config('shop');
    const entry = await shop.get<number>('count');
    const next = (entry?.value ?? 0) + 1;
    await shop.set('count', next, { ifRevision: entry?.revision ?? 0 });
    this.count = next;
  }

  injectFault() {
    const { cluster } = this;
    const name = pick(['a', 'b', 'c']) ?? 'a';
    const node = pick(cluster.nodeIds) ?? 'n1';
    const client = this.replicas.get(name)?.client;
    const onCluster = (fault: () => Promise<unknown>) => () => this.#background('cluster', fault);
    const onReplica = (fault: () => Promise<unknown>) => () => this.#background(name, fault);
    pick([
      onCluster(async () => this.#killed.add(await cluster.killLeader())),
      onCluster(() => cluster.restart(node).then(() => this.#killed.delete(node))),
      onCluster(() => cluster.partition([node])),
      onCluster(async () => client && cluster.partition(client)),
      onCluster(() => this.#repairCluster()),
      onCluster(() => this.#repairCluster()),
      onReplica(async () => client && cluster.expireSession(client)),
      onReplica(async () => client?.setToken(await this.#token(name, 1_000 + Math.floor(random() * 4_000)))),
      onReplica(async () => client?.setToken(await this.#token(name))),
      onReplica(() => cluster.createToken({ identity: name, grants: GRANTS.filter(() => random() < 0.6) })),
      onReplica(() => this.stop(name).then(() => this.start(name))),
    ])?.();
  }

  async repair() {
    await this.finish('the last fault', Promise.resolve(this.#busy.get('cluster')));
    await this.finish('the repair', this.#repairCluster());
    await this.finish('a replica', Promise.all(this.#busy.values()));
    await this.pass(2_000);
    for (const name of ['a', 'b', 'c']) {
      const client = this.replicas.get(name)?.client;
      await this.finish(
        `the repair of ${name}`,
        client ? this.#token(name).then((token) => client.setToken(token)) : this.start(name),
      );
    }
  }

  async start(name: string) {
    const options = { ...this.cluster.connectOptions, token: await this.#token(name), sessionTtlMs: SESSION_TTL_MS };
    const imports = [LatchkeyModule.forRoot({ ...options, waitForCluster: random() < 0.5 }), WorkerModule];
    const app = await Test.createTestingModule({ imports }).compile();
    const worker = Object.assign(app.get(Worker), { observer: this.observer });
    await app.init();
    this.replicas.set(name, { app, worker, client: app.get(Latchkey) });
    this.lives.push({ fromMs: Date.now(), toMs: Infinity, worker });
  }

  async stop(name: string) {
    const replica = this.replicas.get(name);
    this.replicas.delete(name);
    for (const life of this.lives) if (life.worker === replica?.worker) life.toMs = Date.now();
    await replica?.app.close();
    await pause(1_000);
  }

  #token(identity: string, ttlMs?: number) {
    return this.cluster.createToken({ identity, grants: GRANTS, ...(ttlMs === undefined ? {} : { ttlMs }) });
  }

  async #repairCluster() {
    await this.cluster.heal();
    for (const id of this.#killed) await this.cluster.restart(id);
    this.#killed.clear();
  }

  /** One action at a time for each subject. */
  #background(subject: string, action: () => Promise<unknown>) {
    if (this.#busy.has(subject)) return;
    this.#busy.set(
      subject,
      action()
        .catch((error: unknown) => this.#unexpected(error))
        .finally(() => this.#busy.delete(subject)),
    );
  }

  #expectRefusals(call: Promise<unknown> | undefined) {
    call?.catch((error: unknown) => this.#unexpected(error));
  }

  #unexpected(error: unknown) {
    // The second is a node's refusal of `createToken`.
    this.observer.check(error instanceof LatchkeyError || 'body' in Object(error), `unexpected ${Object(error).stack}`);
  }
}
