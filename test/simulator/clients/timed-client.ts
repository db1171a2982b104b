import type { TimedHold, TimedLockHandle } from '@latchkey/sdk';
import type { ClientCore } from '@latchkey/sdk-core';
import { hasCode } from '../../../apps/sdk/src/errors/latchkey-error.js';
import type { LockBelief } from '../invariants/client-beliefs.js';
import type { TimedHoldLaws } from '../invariants/timed-hold-laws.js';
import { timedHoldsWaitMs } from '../plan.js';
import type { OperationCounts } from '../scenarios/scenario-run.js';
import { SdkClient, type ClientWorld } from './sdk-client.js';

/** Such a hold is always released, so one that a retry has left behind outlives the run, and fails it. */
const LONG_TTL_MS = 3_600_000;
const SHORT_TTL_MS = 400;
/** Longer than a takeover, during which a wait that runs out rightly fails. */
const WAIT_MS = 12_000;
const MEAN_THINK_MS = 100;
const FAULTS = ['UNAVAILABLE', 'OVERLOADED', 'OUTCOME_UNKNOWN'] as const;
const WAIT_ABORTED = new Error('aborted');

type Held = { readonly hold: TimedHold; readonly sdk: SdkClient; readonly isLong: boolean };
type TimedWorld = ClientWorld & { readonly laws: TimedHoldLaws; readonly counts: OperationCounts };

/** Two processes that acquire timed locks, pass them to each other, extend them, and release them or let them end. */
export class TimedClient {
  /** The process that acted last. The other one may not have heard of a release or a shorter TTL. */
  private held: Held | null = null;
  /** Kept, because the getter checks the clock, and would hide a timer that does not fire. */
  private signal: AbortSignal | null = null;
  private isInDoubt = false;
  private readonly cores = new Set<ClientCore>();

  constructor(
    private readonly context: TimedWorld,
    private readonly sdks: readonly SdkClient[],
  ) {}

  get belief(): LockBelief | null {
    if (this.held === null) return null;
    const { hold, sdk } = this.held;
    const { name, fencingToken, remainingMs } = hold;
    const { options, toleranceMs, machine } = sdk;
    return {
      client: options.name,
      lock: `locks/${name}`,
      fencingToken,
      remainingMs,
      toleranceMs,
      isPaused: machine.process.paused,
      isAborted: this.signal?.aborted === true,
    };
  }

  async run(isOver: () => boolean): Promise<void> {
    const { world, random } = this.context;
    while (!isOver()) {
      await world.sleep(random.exponential(MEAN_THINK_MS));
      const first = await this.acquire(random.pick(this.sdks));
      if (first !== null) await this.use(first, isOver);
    }
    // Releases are repeated only while their client lives.
    while ([...this.cores].some(({ requests }) => requests.awaitsAnswers)) await world.sleep(MEAN_THINK_MS);
    for (const sdk of this.sdks) await sdk.close();
  }

  private async acquire(sdk: SdkClient): Promise<Held | null> {
    const { world, random } = this.context;
    const isLong = random.chance(0.5);
    // The lock clients contend for the numbers.
    const shared = String(random.integer(1, world.plan.lockCount));
    const own = sdk.options.name;
    const handle = await this.handle(
      sdk,
      random.pick([[own], [own], [own], [shared], [shared, 'timed']]),
      isLong ? LONG_TTL_MS : this.ttlMs(),
    );
    const abort = new AbortController();
    const { process } = sdk.machine;
    const soonMs = world.nowMs + random.exponential(random.pick([5, 300]));
    if (random.chance(0.2)) world.queue.schedule(soonMs, () => process.run(() => abort.abort(WAIT_ABORTED)));
    else if (world.plan.faults.clientPause !== undefined && random.chance(0.1)) {
      world.queue.schedule(soonMs, () => process.pause());
      world.queue.schedule(soonMs + 1.5 * world.plan.leaseTtlMs, () => process.resume());
    }
    const waitMs = random.pick([0, WAIT_MS + timedHoldsWaitMs(world.plan)]);
    const hold = await this.attempt(sdk, handle?.acquire({ waitMs, signal: abort.signal }));
    return hold === undefined ? null : this.take({ hold, sdk, isLong });
  }

  private async use(first: Held, isOver: () => boolean): Promise<void> {
    const { world, random } = this.context;
    let held = first;
    while (!first.isLong && !isOver() && held.hold.remainingMs > 0 && random.chance(0.75)) {
      // The leader checkpoints a lease at half of its time, and an extension can cross that or the expiry.
      await world.sleep(Math.min(1_500, held.hold.remainingMs * random.pick([0.05, random.between(0.48, 0.54), 0.99])));
      if (random.chance(0.3)) held = (await this.resume(held)) ?? held;
      await this.extend(held);
    }
    if (first.isLong || random.chance(0.6)) {
      this.held = null;
      await this.attempt(
        held.sdk,
        held.hold.release().then(() => this.released(held.hold)),
      );
      if (random.chance(0.3)) await this.resume(held, true);
      if (first.hold.signal.reason?.details?.reason === 'ended') this.count('watchHold');
    }
  }

  private released({ id }: TimedHold): void {
    this.count('holdRelease');
    if (!this.context.laws.isEnded(id)) this.violate(`${id} runs after its release`);
  }

  private async extend({ hold, sdk }: Held): Promise<void> {
    const { world, random, laws } = this.context;
    const ttlMs = random.chance(0.3) ? undefined : this.ttlMs();
    const acknowledged = laws.extending(hold.id, ttlMs, world.nowMs);
    const isExtended = await this.attempt(
      sdk,
      hold.extend({ ttlMs }).then(() => true),
    );
    // Until the next acknowledgement, the other process cannot know whether a shorter TTL applies.
    this.isInDoubt = isExtended === undefined;
    if (this.isInDoubt) return;
    acknowledged(world.nowMs);
    this.count('leaseRetime');
  }

  private async resume(
    { hold: { id, name, fencingToken }, isLong }: Held,
    isReleased: boolean = false,
  ): Promise<Held | null> {
    const { world, random, laws } = this.context;
    const sdk = random.pick(this.sdks);
    const [wasEnded, sentAtMs] = [laws.isEnded(id), world.nowMs];
    const hold = await this.attempt(sdk, (await this.handle(sdk, [name], SHORT_TTL_MS))?.resume(id));
    if (hold === undefined) return null;
    this.count('holdInfo');
    if (hold !== null && (wasEnded || hold.fencingToken !== fencingToken))
      this.violate(`${id} resumed a hold that is not its own`);
    // The client and its node each deduct the time of their request.
    const hasTimeLeft = laws.dueMs(id) - world.nowMs > SHORT_TTL_MS + 2 * (world.nowMs - sentAtMs);
    if (hold === null && hasTimeLeft && !laws.isEnded(id)) this.violate(`${id} could not be resumed`);
    return hold === null || isReleased || this.isInDoubt ? null : this.take({ hold, sdk, isLong });
  }

  private take(held: Held): Held {
    this.held = held;
    this.signal = held.hold.signal;
    return held;
  }

  private async handle(sdk: SdkClient, names: readonly string[], ttlMs: number): Promise<TimedLockHandle | null> {
    const core = await sdk.opened();
    if (core === null) return null;
    this.cores.add(core);
    return SdkClient.publicApiOf(core).timedLock(names, { ttlMs });
  }

  /** Undefined if the call failed. */
  private async attempt<Result>(sdk: SdkClient, call: Promise<Result> | undefined): Promise<Result | undefined> {
    try {
      return await call;
    } catch (error) {
      const isRefused = hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT', 'LOCK_NOT_HELD');
      if (error !== WAIT_ABORTED && !isRefused) sdk.expect(error, FAULTS);
      return undefined;
    }
  }

  private ttlMs(): number {
    const { random, world } = this.context;
    return random.pick([SHORT_TTL_MS, 1_000, world.plan.leaseTtlMs]);
  }

  private count(operation: keyof OperationCounts): void {
    const { counts } = this.context;
    counts[operation] = (counts[operation] ?? 0) + 1;
  }

  private violate(message: string): void {
    this.context.world.violate({ invariant: 'holdIds', message });
  }
}
