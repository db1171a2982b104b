import type { ConfigClient, Rollout } from '@latchkey/sdk';
import { z } from 'zod';
import { waitFor } from '../../../../test/support/wait-for.js';
import { connectOneOfMany } from '../peers/latchkey-crowd.js';

export const NAMESPACE = 'bench';
const KEY = 'limits/max';
const Limits = z.object({ max: z.int().min(1) });
const CONNECTING_AT_ONCE = 50;
/** So that a slow machine gives a slow figure and not an abort. */
const TIMEOUT_MS = 60_000;
const BAKE_MS = 3_600_000;

type Instance = { max: number; appliedAtMs: number };

/** Instances that read one setting, and an operator who changes it. */
export class MeasuredFleet implements AsyncDisposable {
  private readonly clients: AsyncDisposable[] = [];
  private readonly instances: Instance[] = [];
  private stored = 1;

  constructor(private readonly config: ConfigClient) {}

  async join(endpoints: readonly string[], count: number): Promise<void> {
    await this.config.set(KEY, this.stored);
    while (this.instances.length < count) {
      const length = Math.min(CONNECTING_AT_ONCE, count - this.instances.length);
      await Promise.all(Array.from({ length }, () => this.addInstance(endpoints)));
    }
  }

  /** @throws Error if not all instances took part */
  async checkMs(): Promise<number> {
    const startMs = performance.now();
    const { acceptedCount, revision } = await (await this.start({ stages: [] })).done();
    const elapsedMs = performance.now() - startMs;
    if (acceptedCount !== this.instances.length) throw new Error(`only ${acceptedCount} instances were asked`);
    this.stored += 1;
    // Their reports of the new revision must not run into the next measurement.
    await this.config.waitForInstances(revision ?? 0, { timeoutMs: TIMEOUT_MS });
    return elapsedMs;
  }

  /** @throws Error unless every instance gave a full answer */
  async planMs(): Promise<number> {
    const startMs = performance.now();
    const { instances } = await this.config.plan([{ key: KEY, value: this.stored + 1 }], { timeoutMs: TIMEOUT_MS });
    const acceptedCount = instances.filter(({ verdict }) => verdict === 'accepted').length;
    if (acceptedCount !== this.instances.length) throw new Error(`only ${acceptedCount} instances accepted the plan`);
    return performance.now() - startMs;
  }

  /** Resolves when all instances use a candidate. */
  async bake(): Promise<Rollout> {
    const rollout = await this.start({ stages: ['100%'], bakeMs: BAKE_MS });
    for await (const { phase } of rollout.progress()) if (phase === 'bake') break;
    await this.allUse(this.stored + 1);
    return rollout;
  }

  async abortMs(rollout: Rollout): Promise<number> {
    const startMs = performance.now();
    await rollout.abort();
    await this.allUse(this.stored);
    return Math.max(...this.instances.map(({ appliedAtMs }) => appliedAtMs)) - startMs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.clients.map(async (client) => client[Symbol.asyncDispose]()));
  }

  private async addInstance(endpoints: readonly string[]): Promise<void> {
    const client = await connectOneOfMany(endpoints);
    this.clients.push(client);
    const instance: Instance = { max: 0, appliedAtMs: 0 };
    await client.config(NAMESPACE).live('limits', {
      validate: Limits,
      apply: ({ max }) => Object.assign(instance, { max, appliedAtMs: performance.now() }),
      health: () => true,
    });
    this.instances.push(instance);
  }

  private start(plan: Parameters<ConfigClient['rollout']>[1]): Promise<Rollout> {
    return this.config.rollout([{ key: KEY, value: this.stored + 1 }], { ...plan, timeoutMs: TIMEOUT_MS });
  }

  private async allUse(wanted: number): Promise<void> {
    const haveIt = (): true | null => this.instances.every(({ max }) => max === wanted) || null;
    await waitFor(`all instances to use ${wanted}`, haveIt, TIMEOUT_MS);
  }
}
