import type { PartitionContext, PartitionGroup, PartitionOptions } from '@latchkey/sdk';
import { SdkClient } from '../clients/sdk-client.js';
import { OUTAGES } from '../fleet/fleet-world.js';
import type { Position } from '../invariants/fresh-checkpoints.js';
import type { HandlerCall } from '../invariants/partition-exclusion.js';
import { KEYS, type GroupWorld } from './group-world.js';

const MEAN_STEP_MS = 800;
const THROW_CHANCE = 0.04;
/** How long a handler goes on after its signal. With the last, it counts as stuck. */
const DRAIN_MS = { usual: [0, 0, 20, 300, 1_500], stuck: 11_000 };
const STUCK_CHANCE = 0.01;

/** One process of an application: the real SDK, with a handler that saves checkpoints, throws, and is slow to stop. */
export class GroupMember {
  isEnded = false;
  /** Null until it has joined, and once it leaves. */
  group: PartitionGroup | null = null;
  private saveCount = 0;

  constructor(
    private readonly context: GroupWorld,
    readonly sdk: SdkClient,
    private readonly options: PartitionOptions,
  ) {}

  get calls(): readonly HandlerCall[] {
    return [...this.context.exclusion.running].filter(({ member }) => member === this.sdk.options.name);
  }

  /** The process exits if it cannot join. */
  async join(): Promise<void> {
    const core = await this.sdk.opened();
    if (core === null || this.isEnded) return this.close();
    const log = (line: string): void => {
      // The cluster has no reason to refuse a member.
      if (line.includes('is not working')) this.sdk.expect(line, []);
    };
    try {
      this.group = await SdkClient.publicApiOf(core)
        .partitions(KEYS.group, { ...this.options, logger: { warn: log, error: log } })
        .join<Position>((partition) => this.handle(partition));
    } catch (error) {
      this.sdk.expect(error, [...OUTAGES, 'CLIENT_CLOSED', 'LEASE_NOT_FOUND']);
      await this.close();
    }
  }

  async rejoin(): Promise<void> {
    if (this.group === null) return;
    await this.leave();
    if (!this.isEnded) await this.join();
  }

  async shutDown(): Promise<void> {
    await this.sleep(0);
    await this.leave();
    await this.close();
  }

  async close(): Promise<void> {
    this.isEnded = true;
    await this.sdk.close();
  }

  crash(): void {
    this.isEnded = true;
    this.sdk.machine.process.crash();
    for (const call of this.calls) this.context.exclusion.ended(call);
  }

  private async leave(): Promise<void> {
    const { group } = this;
    this.group = null;
    await group?.leave();
  }

  private async handle(partition: PartitionContext<Position>): Promise<void> {
    const { exclusion, checkpoints, note } = this.context;
    const { name, fencingToken } = partition;
    const [member, leaseId] = [this.sdk.options.name, this.sdk.session?.leaseId];
    const call: HandlerCall = { member, name, fencingToken, reliance: () => this.relianceOn(partition, leaseId) };
    note('handler starts', `${member} ${name} ${fencingToken}`);
    exclusion.started(call);
    if (exclusion.relianceOf(call) !== null) checkpoints.started(call, partition.checkpoint);
    try {
      await this.work(partition);
    } catch (error) {
      note('handler throws', `${member} ${name}`);
      throw error;
    } finally {
      note('handler ends', `${member} ${name}`);
      exclusion.ended(call);
    }
  }

  private async work(partition: PartitionContext<Position>): Promise<void> {
    const { world, random } = this.context;
    while (!partition.signal.aborted) {
      const saving = this.save(partition);
      if (random.chance(0.5)) await saving;
      if (!world.areFaultsOver && random.chance(THROW_CHANCE)) throw new Error('the handler failed');
      await this.sleep(random.exponential(MEAN_STEP_MS), partition.signal);
    }
    const isStuck = !world.areFaultsOver && random.chance(STUCK_CHANCE);
    await this.sleep(isStuck ? DRAIN_MS.stuck : random.pick(DRAIN_MS.usual));
    void this.save(partition);
  }

  private async save({ name, fencingToken, save }: PartitionContext<Position>): Promise<void> {
    const position = { name, fencingToken, serial: (this.saveCount += 1) };
    try {
      await save(position);
      this.context.checkpoints.saved(position);
    } catch (error) {
      const code = this.sdk.expect(error, [...OUTAGES, 'LOCK_NOT_HELD', 'CLIENT_CLOSED']);
      this.context.note('save fails', `${this.sdk.options.name} ${name} ${code}`);
    }
  }

  private relianceOn({ signal, assertHeld }: PartitionContext<Position>, leaseId: string | undefined): string | null {
    const { session, toleranceMs, machine } = this.sdk;
    if (!this.isEnded && session !== null && session.leaseId === leaseId && session.remainingMs > toleranceMs)
      return 'its session is alive';
    if (toleranceMs > 0) return null;
    if (!signal.aborted && !machine.process.paused) return 'its signal has not aborted';
    try {
      assertHeld();
      return 'assertHeld() passes';
    } catch {
      return null;
    }
  }

  private sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      this.sdk.machine.setTimer(signal?.aborted === true ? 0 : delayMs, wake);
      signal?.addEventListener('abort', wake);
    });
  }
}
