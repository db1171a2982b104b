import type { PartitionOptions } from '@latchkey/sdk';
import type { ApplyResult } from '@latchkey/state-machine';
import { compare } from '../../../apps/sdk/src/kv/comparison.js';
import { operation } from '../../../apps/sdk/src/kv/operation.js';
import { SdkClient, type ClientWorld } from '../clients/sdk-client.js';
import { OUTAGES, type NewClient } from '../fleet/fleet-world.js';
import { FreshCheckpoints } from '../invariants/fresh-checkpoints.js';
import { PartitionExclusion } from '../invariants/partition-exclusion.js';
import { Random } from '../world/random.js';
import { GroupMember } from './group-member.js';
import { KEYS, type GroupWorld } from './group-world.js';
import { coordinateAtRandom } from './random-coordinator.js';

const NUMBERS = { coordinator: 800, operator: 801, firstMember: 10_000 };
/** ASCII, because the invariants compare them with the state machine's keys, which are bytes. */
const TENANTS = ['a', 'a/b', 'a%2Fb', 'members', 'e', 'f', 'g', 'h', 'i', 'j'];
const MISHAPS = ['crash', 'close', 'rejoin', 'hang', 'cut off', 'forced release', 'new names'] as const;
const MEAN_DEPLOY_PAUSE_MS = 10_000;
const MEAN_REPLACEMENT_MS = 700;
const POLL_MS = 200;

/** A place in the deployment, whose process is restarted when it ends. */
type Slot = { version: number; member: GroupMember };

/** The workload of the profile `partitions`: a deployment whose replicas are the members of one group. */
export class Group {
  private readonly context: GroupWorld;
  private readonly slots: Slot[] = [];
  private readonly started: GroupMember[] = [];
  /** Null if the members use `names`. */
  private readonly count: number | null;
  private readonly settleMs: number;
  private tenants: readonly string[] = TENANTS.slice(0, 5);
  private version = 1;
  private isDisturbed = true;

  constructor(
    { world, network }: ClientWorld,
    private readonly newClient: NewClient,
  ) {
    const as = (invariant: string) => (message: string) => world.violate({ invariant, message });
    const random = new Random(world.plan.seed, 'partitions');
    this.count = random.chance(0.3) ? random.integer(1, 10) : null;
    this.settleMs = random.pick([0, 1_000, 4_000]);
    this.context = {
      world,
      network,
      random,
      exclusion: new PartitionExclusion(as('partitionExclusion')),
      checkpoints: new FreshCheckpoints(as('freshCheckpoints'), KEYS),
      note: (what, detail) => world.trace.note(world.nowMs, null, what, { detail }),
    };
  }

  async run(isOver: () => boolean): Promise<void> {
    const { world, random } = this.context;
    for (let count = random.integer(2, 5); count > 0; count -= 1) this.slots.push(this.start(this.version));
    const faults = new AbortController();
    const disturbances = [this.strikeUntilFaultsEnd(), this.deployUntilFaultsEnd()];
    if (random.chance(0.5)) {
      const options = { names: () => this.namesOf(this.version), signal: faults.signal };
      disturbances.push(coordinateAtRandom(this.context, this.newClient('random', NUMBERS.coordinator), options));
    }
    void Promise.all(disturbances).then(() => (this.isDisturbed = false));
    for (; !isOver(); await world.sleep(POLL_MS)) {
      if (world.areFaultsOver) faults.abort();
      for (const slot of this.slots)
        if (slot.member.isEnded && random.chance(0.3)) Object.assign(slot, this.start(slot.version));
    }
    await Promise.all(this.living.map((member) => member.shutDown()));
  }

  committed(result: ApplyResult): void {
    this.context.checkpoints.committed(result);
  }

  /** Null once exactly the present names run, each on its lock's holder, and the shares differ by at most one. */
  whatIsUnsettled(): string | null {
    const { exclusion, checkpoints } = this.context;
    const members = this.slots.map(({ member }) => member);
    if (this.isDisturbed) return 'a deploy, the operator or the random coordinator has not finished';
    const leaver = this.living.find((member) => !members.includes(member));
    if (leaver !== undefined) return `${leaver.sdk.options.name} has not left`;
    const absent = members.find(({ isEnded, group }) => isEnded || group === null);
    if (absent !== undefined) return `${absent.sdk.options.name} has not joined`;
    const shares = members.map(({ group }) => group?.owned ?? []);
    const held = [...exclusion.running]
      .filter(({ name, fencingToken }) => checkpoints.holderOf(name)?.fencingToken === fencingToken)
      .map(({ name }) => name);
    const wanted = this.namesOf(this.version).toSorted().join();
    const sizes = shares.map(({ length }) => length);
    const isComplete = [held, shares.flat()].every((names) => names.toSorted().join() === wanted);
    if (isComplete && Math.max(...sizes) - Math.min(...sizes) <= 1) return null;
    return `the shares of ${wanted} are ${JSON.stringify(shares)}, and handlers hold ${held.join()}`;
  }

  private get living(): readonly GroupMember[] {
    return this.started.filter(({ isEnded }) => !isEnded);
  }

  /** Each version has a name of its own, so the members disagree during a deploy. */
  private namesOf(version: number): readonly string[] {
    if (this.count === null) return [...this.tenants, `v${version}`];
    return Array.from({ length: this.count }, (_, index) => String(index));
  }

  private start(version: number): Slot {
    const { context, count, settleMs } = this;
    const { world, random } = context;
    const serial = this.started.length + 1;
    const sdk = this.newClient(`m${serial}`, NUMBERS.firstMember + serial);
    const names = async (): Promise<readonly string[]> => {
      await new Promise<void>((resolve) => sdk.machine.setTimer(random.exponential(POLL_MS), resolve));
      if (!world.areFaultsOver && random.chance(0.2)) throw new Error('the query failed');
      return this.namesOf(version);
    };
    const options: PartitionOptions = count === null ? { names, refreshMs: 1_000 } : { count };
    const member = new GroupMember(context, sdk, { ...options, settleMs });
    this.started.push(member);
    void member.join();
    return { version, member };
  }

  private async deployUntilFaultsEnd(): Promise<void> {
    const { random, note } = this.context;
    while (await this.waitDuringFaults(MEAN_DEPLOY_PAUSE_MS)) {
      const isRolledBack = random.chance(0.4);
      const slots = isRolledBack ? this.slots.slice(0, random.integer(1, this.slots.length)) : this.slots;
      note('deploy', `v${this.version + 1}`);
      await this.replace(slots, this.version + 1);
      if (isRolledBack) {
        note('rollback', `v${this.version}`);
        await this.replace(slots, this.version);
      } else this.version += 1;
    }
  }

  private async replace(slots: readonly Slot[], version: number): Promise<void> {
    const { world, random } = this.context;
    const startsFirst = random.chance(0.7);
    for (const slot of slots) {
      const old = slot.member;
      // Otherwise the new version starts when the old process has ended.
      Object.assign(slot, startsFirst ? this.start(version) : { version });
      await world.sleep(random.exponential(MEAN_REPLACEMENT_MS));
      void old.shutDown();
      if (!startsFirst) while (!old.isEnded) await world.sleep(POLL_MS);
    }
  }

  private async strikeUntilFaultsEnd(): Promise<void> {
    const { random } = this.context;
    const operator = this.newClient('operator', NUMBERS.operator);
    const meanCalmMs = random.pick([700, 2_000, 4_000]);
    const strikes: Promise<void>[] = [];
    while (await this.waitDuringFaults(meanCalmMs)) {
      if ((await operator.opened()) === null) continue;
      const targets = this.living.filter(({ sdk: { machine } }) => machine.isReachable && !machine.process.paused);
      if (targets.length > 0) strikes.push(this.strike(random.pick(targets), operator));
    }
    await Promise.all(strikes);
    await operator.close();
  }

  private async strike(member: GroupMember, operator: SdkClient): Promise<void> {
    const { world, random, note } = this.context;
    const { machine, options } = member.sdk;
    const mishap = random.pick(MISHAPS);
    const outageMs = random.between(0, 2 * options.sessionTtlMs);
    note(`member ${mishap}`, options.name);
    switch (mishap) {
      case 'crash':
        return member.crash();
      case 'close':
        return void member.close();
      case 'rejoin':
        return void member.rejoin();
      case 'hang':
        machine.process.pause();
        return world.sleep(outageMs).then(() => machine.process.resume());
      case 'cut off':
        machine.isPartitioned = true;
        return world.sleep(outageMs).then(() => void (machine.isPartitioned = false));
      case 'forced release':
        // The session survives so short a hang, and the saves that fall due meanwhile are sent after the release.
        machine.process.pause();
        await world.sleep(options.sessionTtlMs / 3);
        await this.forceRelease(member, operator);
        return machine.process.resume();
      case 'new names':
        this.tenants = TENANTS.filter(() => random.chance(0.6));
    }
  }

  private async forceRelease(member: GroupMember, operator: SdkClient): Promise<void> {
    const { exclusion, checkpoints } = this.context;
    const core = await operator.opened();
    for (const call of member.calls) {
      const holder = checkpoints.holderOf(call.name);
      if (core === null || holder?.fencingToken !== call.fencingToken) continue;
      exclusion.forced(call);
      await SdkClient.publicApiOf(core)
        .kv.txn()
        .if(compare(holder.key).createRevision.equals(holder.fencingToken))
        .then(operation.delete(holder.key))
        .commit()
        .catch((error: unknown) => operator.expect(error, OUTAGES));
    }
  }

  /** Waits for a random time, and returns whether the faults go on. */
  private async waitDuringFaults(meanMs: number): Promise<boolean> {
    const { world, random } = this.context;
    const [delayMs, remainingMs] = [random.exponential(meanMs), world.plan.safetyMs - world.nowMs];
    if (delayMs < remainingMs) await world.sleep(delayMs);
    return delayMs < remainingMs;
  }
}
