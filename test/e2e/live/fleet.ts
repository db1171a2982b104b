import { seededRandom } from '@latchkey/raft';
import type {
  ConfigClient,
  Latchkey,
  LiveConfig,
  LiveOptions,
  Rollout,
  RolloutOptions,
  RolloutStatus,
} from '@latchkey/sdk';
import type { TestCluster, TestClusterOptions } from '@latchkey/testing';
import { onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { ClientCore } from '../../../apps/sdk/src/client-core.js';
import { CORES } from '../../../apps/sdk/src/client-internals.js';
import { startCluster } from '../../../libs/testing/src/in-process-cluster.js';

const STEP_MS = 20;
const MAX_WAIT_MS = 120_000;

export const Limits = z.looseObject({ max: z.int().min(1) });
export type Limits = z.infer<typeof Limits>;

/** One client with one `live` object, and the values of `max` that it has applied and announced. */
export type Instance = {
  readonly client: Latchkey;
  readonly live: LiveConfig<Limits>;
  readonly applied: number[];
  readonly changes: number[];
  readonly errors: unknown[];
};

type InstanceOptions = LiveOptions<Limits> & { readonly layers?: readonly string[]; readonly client?: Latchkey };

export function coreOf(client: Latchkey): ClientCore {
  const core = CORES.get(client);
  if (core === undefined) throw new Error('not a real client');
  return core;
}

/** Records the operations that a client sends from now on. */
export function sentBy(client: Latchkey): () => string[] {
  const { requests } = coreOf(client);
  const spies = [vi.spyOn(requests, 'call'), vi.spyOn(requests, 'submit')];
  return () => spies.flatMap(({ mock }) => mock.calls.map(([{ op }]) => op));
}

export function gate(): { readonly passed: Promise<void>; readonly open: () => void } {
  let open = (): void => undefined;
  const passed = new Promise<void>((resolve) => (open = resolve));
  return { passed, open };
}

/** Services that read `limits` of the namespace `app`, whose `max` starts at 1. Time moves only when a test moves it. */
export class Fleet {
  private constructor(
    readonly cluster: TestCluster,
    readonly operator: Latchkey,
    readonly config: ConfigClient,
  ) {}

  static async start(options: TestClusterOptions = { nodes: 1 }): Promise<Fleet> {
    const random = seededRandom(1, 'fleet');
    const cluster = await startCluster(options, { time: 'manual', random });
    onTestFinished(() => cluster.close());
    const operator = await cluster.connect();
    const fleet = new Fleet(cluster, operator, operator.config('app'));
    await fleet.set(1);
    return fleet;
  }

  /** Instances become canaries in the order in which they are added. */
  async add({ layers, client: given, apply, ...options }: InstanceOptions = {}): Promise<Instance> {
    const client = given ?? (await this.finish(this.cluster.connect()));
    const records = { applied: [] as number[], changes: [] as number[], errors: [] as unknown[] };
    const opening = (layers === undefined ? client.config('app') : client.layers(layers)).live('limits', {
      validate: Limits,
      apply: (value) => {
        records.applied.push(value.max);
        return apply?.(value);
      },
      ...options,
    });
    const live = await this.finish(opening);
    live.on('change', ({ value }) => records.changes.push(value.max));
    live.on('error', (error) => records.errors.push(error));
    return { client, live, ...records };
  }

  /** A client that knows only this node. */
  connectTo(nodeId: string): Promise<Latchkey> {
    const { connectOptions, nodeIds } = this.cluster;
    const endpoints = [connectOptions.endpoints ?? []].flat().filter((_, at) => nodeIds[at] === nodeId);
    return this.finish(this.cluster.connect({ endpoints }));
  }

  /** Stores the value whatever the instances think of it. Returns the write's revision, once the instances have reacted. */
  async set(value: unknown, key: string = 'limits/max', namespace: string = 'app'): Promise<number> {
    const { revision } = await this.finish(this.operator.config(namespace).set(key, value, { force: true }));
    await this.pass(STEP_MS);
    return revision;
  }

  /** By default to one canary, which bakes until the test ends it. */
  async roll(max: unknown, options: Partial<RolloutOptions> = {}): Promise<Rollout> {
    const plan = options.stages?.length === 0 ? { stages: [] } : { stages: [1], bakeMs: 3_600_000 };
    const rollout = await this.finish(
      this.config.rollout([{ key: 'limits/max', value: max }], { ...plan, ...options }),
    );
    await this.pass(STEP_MS);
    return rollout;
  }

  /** The last status, once the instances have reacted. */
  async ended(rollout: Rollout): Promise<RolloutStatus> {
    await this.finish(rollout.done().catch(() => null));
    await this.pass(STEP_MS);
    return this.finish(rollout.status());
  }

  async states(): Promise<readonly string[]> {
    return (await this.finish(this.config.status())).instances.map(({ state }) => state);
  }

  pass(durationMs: number = STEP_MS): Promise<void> {
    return this.cluster.advanceTime(durationMs);
  }

  finish<Result>(promise: Promise<Result>): Promise<Result> {
    return finish(promise, (durationMs) => this.pass(durationMs));
  }
}

/** Moves time until the promise settles. */
export async function finish<Result>(
  promise: Promise<Result>,
  pass: (durationMs: number) => Promise<void>,
): Promise<Result> {
  const state = { isSettled: false };
  void Promise.allSettled([promise]).then(() => (state.isSettled = true));
  await pass(0);
  for (let waitedMs = 0; !state.isSettled; waitedMs += STEP_MS) {
    if (waitedMs > MAX_WAIT_MS) throw new Error(`still pending after ${MAX_WAIT_MS} virtual ms`);
    await pass(STEP_MS);
  }
  return promise;
}
