import type { Latchkey, connect } from '@latchkey/sdk';
import { expect } from 'vitest';

const PATIENCE_MS = 600_000;

/** Two instances with a live setting, for roll-outs that last as long as a test needs them to. */
export class UpgradeFleet implements AsyncDisposable {
  private readonly clients: Latchkey[] = [];
  /** By instance, every value that it has applied. */
  private readonly applied: Record<string, unknown[]> = {};
  /** The instance `late` does not finish applying a value before this resolves. */
  private gate: Promise<void> = Promise.resolve();

  async addInstance(name: 'canary' | 'late', connectWith: typeof connect, endpoints: readonly string[]): Promise<void> {
    const patience = { requestTimeoutMs: PATIENCE_MS, sessionTtlMs: 30_000 };
    const client = await connectWith({ endpoints, clientName: name, labels: { name }, ...patience });
    this.clients.push(client);
    const applied: unknown[] = (this.applied[name] = []);
    await client.config('fleet').live<{ max?: number }>('limits', {
      hookTimeoutMs: PATIENCE_MS,
      apply: async ({ max }) => {
        if (name === 'late') await this.gate;
        applied.push(max);
      },
    });
  }

  /** Keeps a roll-out of `max` in its second stage during `work`, and checks that it then finishes with the same instances. */
  async rollOutDuring(max: number, work: () => Promise<void>): Promise<void> {
    const [client] = this.clients;
    if (client === undefined) throw new Error('the fleet has no instance');
    const config = client.config('fleet');
    const readers = async (): Promise<string[]> =>
      (await config.status()).instances.map(({ name, lease, state }) => `${name} ${lease} ${state}`).toSorted();
    await expect.poll(readers).toEqual([expect.stringMatching(/current$/), expect.stringMatching(/current$/)]);
    const before = await readers();
    let open = (): void => undefined;
    this.gate = new Promise((resolve) => (open = resolve));
    for (const values of Object.values(this.applied)) values.length = 0;

    const plan = { labels: { name: 'canary' }, bakeMs: 100, timeoutMs: PATIENCE_MS };
    const rollout = await config.rollout([{ key: 'limits/max', value: max }], { stages: [1, '100%'], ...plan });
    const waiting = { phase: 'stage', stage: 2, canaryCount: 2, appliedCount: 1 };
    await expect.poll(() => rollout.status()).toMatchObject(waiting);
    try {
      await work();
      expect(await rollout.status()).toMatchObject(waiting);
    } finally {
      open();
    }

    await rollout.done();
    expect((await config.get('limits/max'))?.value).toBe(max);
    await expect.poll(readers).toEqual(before);
    expect(this.applied).toEqual({ canary: [max], late: [max] });
  }

  /** Asks through the client that was added last. */
  async planVerdicts(): Promise<readonly string[] | undefined> {
    const plan = await this.clients
      .at(-1)
      ?.config('fleet')
      .plan([{ key: 'limits/max', value: 0 }]);
    return plan?.instances.map(({ name, verdict }) => `${name} ${verdict}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
  }
}
