import { LatchkeyError, NotAcceptedError, type ConfigWarning, type Rollout, type RolloutStatus } from '@latchkey/sdk';
import { accepts, SERVICE_NAMES, validates, type Code } from './application.js';
import type { Caller } from './callers.js';

import type { Prediction, SendOptions } from './intents.js';
import { changeOf, checkNothingLost, checkWarnings, isAffected, readsAny, type Change } from './oracle.js';
import { checkPredicted, describeWarning } from './plans.js';
import { changesOf, isOverridden, reads, withWrites } from './settings.js';
import { check } from './violation.js';
import type { World } from './world.js';

export type Attempt = {
  readonly author: Caller;
  readonly change: Change;
  readonly options: SendOptions;
  readonly plan: Prediction | null;
};

/** A check or roll-out, and what the model expects of it. */
export class Trial {
  readonly id: number;
  readonly change: Change;
  readonly startedAtMs: number;
  /** The services that were deployed while it ran. */
  readonly deployed = new Set<string>();
  /** Why it must not be stored. */
  veto: string | null = null;
  /** Something has happened that may abort it. */
  isEndangered = false;
  /** Other settings or instances have come since its check. */
  isOutdated = false;
  isAuthorRevoked = false;

  constructor(
    private readonly world: World,
    readonly attempt: Attempt,
    private readonly rollout: Rollout,
    private readonly startWarnings: readonly ConfigWarning[],
  ) {
    this.id = rollout.id;
    this.change = attempt.change;
    this.startedAtMs = world.cluster.nowMs;
    this.meet(world.fleet.readers);
  }

  /** These live objects run now, or are about to, and must be asked. */
  meet(codes: readonly Code[]): void {
    const change = this.#now();
    const rejecting = codes.find((code) => isAffected(code, change) && !validates(code, change.after));
    // A process that cannot start with the stored settings is never asked.
    const canRun = this.world.running !== this || codes.every((code) => accepts(code, change.before));
    if (rejecting !== undefined && canRun) this.veto ??= `the validator of ${rejecting.service} rejects it`;
    this.reassess(codes);
  }

  reassess(codes: readonly Code[]): void {
    const { namespace, after } = this.#now();
    const { running } = this.world;
    const both = running === null ? after : withWrites(after, running.change.namespace, running.change.changed);
    const passes = this.attempt.options.rollout?.stages.length === 0 ? validates : accepts;
    const asked = codes.filter((code) => readsAny(code, namespace, this.change.intent.writes));
    this.isEndangered ||= asked.some((code) => !passes(code, after) || !passes(code, both));
  }

  async hasEnded(): Promise<boolean> {
    const { phase } = await this.status();
    return phase === 'aborted' || phase === 'promoted';
  }

  /** Waits for the end, and judges it. */
  async finish(): Promise<void> {
    const { world, attempt } = this;
    const follower = this.isAuthorRevoked ? await world.caller('observer') : attempt.author;
    const rollout = this.isAuthorRevoked ? await this.#observed() : this.rollout;
    const outcome = await follower.told(rollout.done({ applied: true }));
    const status = await this.status();
    const { warnings: found = [] } = status;
    const warnings = [...this.startWarnings, ...found];
    world.log.push(`  roll-out ${this.id}: ${outcome instanceof Error ? outcome.message : 'promoted'}`);
    world.log.push(...found.map((warning) => `  ${describeWarning(warning)}`));
    world.count(status.abort?.cause ?? 'promoted', ...warnings.map(({ code }) => code));
    if (world.running === this) world.running = null;
    const change = this.#now();
    const { readers } = world.fleet;
    const isChecked = status.abort === null || status.abort.cause === 'warning';
    if (!this.isOutdated)
      checkWarnings(warnings, change, { running: world.running?.change, readers, isRolloutRunning: false });
    if (!this.isOutdated && attempt.plan !== null && isChecked)
      checkPredicted(attempt.plan, warnings, status.instanceCount > 0 ? 'all' : 'node');
    if (status.abort === null) await this.#promoted(change, { status, warnings, outcome });
    else await this.#aborted(status, warnings);
  }

  /** A strict roll-out must not store a key that the later layer has come to override for every instance. */
  #isHidden(): boolean {
    const { world, attempt } = this;
    const { namespace, intent } = this.#now();
    const isHidden = (key: string): boolean => {
      const reading = world.fleet.readers.filter((each) => reads(each, namespace, key));
      return reading.length > 0 && reading.every((each) => isOverridden(each, world.store, namespace, key));
    };
    return attempt.options.strict === true && [...intent.writes.keys()].some(isHidden);
  }

  async #aborted({ abort, stage }: RolloutStatus, warnings: readonly ConfigWarning[]): Promise<void> {
    const { world, attempt } = this;
    const isStrict = attempt.options.strict === true && warnings.length > 0;
    const hasCause =
      abort?.cause === 'warning'
        ? isStrict
        : this.veto !== null || this.isEndangered || (abort?.cause === 'overwritten' && this.#isHidden());
    check(hasCause && abort?.cause !== 'silent', 'falseAlarm', `a harmless change was aborted: ${abort?.message}`);
    if (abort?.cause === 'rejected' && stage > 0 && this.deployed.size > 0) world.count('rejectedInDeploy');
    if (abort?.cause === 'rejected' && stage === 0 && !this.isOutdated)
      check(attempt.plan?.accepted !== true, 'wrongPlan', 'the plan accepted what the check rejects');
    await world.expectStored(world.store);
  }

  async #promoted(
    change: Change,
    { status, warnings, outcome }: { status: RolloutStatus; warnings: readonly ConfigWarning[]; outcome: unknown },
  ): Promise<void> {
    const { world, attempt } = this;
    const { readers } = world.fleet;
    check(this.veto === null, 'falseSuccess', `it was stored, although ${this.veto}`);
    check(attempt.plan?.accepted !== false, 'wrongPlan', 'the plan rejected what the check accepts');
    check(
      attempt.options.strict !== true || warnings.length === 0,
      'falseSuccess',
      'a strict write was stored with a warning',
    );
    if (status.stages.length > 0 && !this.isOutdated) this.#checkEveryIdentityTried(change);
    if (this.deployed.size > 0) world.count('survivedDeploy');
    if (status.instanceCount === 0) world.count('ifRunning');
    await world.expectStored(change.after);
    if (outcome instanceof LatchkeyError) checkNotApplied(world, change, outcome);
    world.checkPromise();
    world.promised = null;
    if (outcome instanceof LatchkeyError || warnings.length > 0) return;
    world.count('cleanRollout');
    world.promised = change;
    world.checkPromise();
    checkNothingLost(change, readers, status.instanceCount > 0 && !this.isOutdated);
  }

  #checkEveryIdentityTried(change: Change): void {
    for (const service of SERVICE_NAMES) {
      const own = this.world.fleet.readers.filter((reader) => reader.service === service);
      const failing = own.filter((each) => isAffected(each, change) && !accepts(each, change.after));
      const failsOnAll = own.length > 0 && own.every(({ name }) => failing.some((each) => each.name === name));
      check(!failsOnAll, 'falseSuccess', `it was stored untried, and fails on every instance of ${service}`);
    }
  }

  /** The candidate over the present settings. A key that it left as it was may have been written since. */
  #now(): Change {
    const { namespace, intent, changed } = this.change;
    const { store } = this.world;
    const differing = changesOf(store[namespace], intent.writes);
    const writes = new Map([...intent.writes].filter(([key]) => changed.has(key) || !differing.has(key)));
    return changeOf(namespace, this.isOutdated ? { ...intent, writes } : intent, store);
  }

  async #observed(): Promise<Rollout> {
    const { latchkey } = await this.world.caller('observer');
    const rollout = await latchkey.config(this.change.namespace).getRollout(this.id);
    if (rollout === null) throw new Error(`roll-out ${this.id} is unknown`);
    return rollout;
  }

  async status(): Promise<RolloutStatus> {
    return (await this.#observed()).status();
  }
}

/** A stored write is reported as not applied only if an instance rejects it. */
export function checkNotApplied(world: World, { namespace, intent }: Change, error: LatchkeyError): void {
  const isRejected = world.fleet.readers.some(
    (reader) =>
      readsAny(reader, namespace, intent.writes) &&
      !(accepts(reader, world.store) && accepts(reader, world.seenBy(reader, world.store))),
  );
  check(error instanceof NotAcceptedError && error.problem === 'rejected' && isRejected, 'falseAlarm', error.message);
  world.count('notApplied');
}
