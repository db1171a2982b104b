import { migrate } from './app-functions.js';
import type { AppProcess } from './app-process.js';
import type { Deployment } from './deployment.js';
import { KEYS, PROMISED } from './job-truth.js';
import { POLL_MS, type JobWorld } from './job-world.js';
import { OnCall } from './on-call.js';
import { HOUR_MS, NIGHTLY } from './timetables.js';

/** A skip ends this long before the fastest clock reaches a fire time. */
export const LEAD_MS = 2_000;
const MEAN_DELAY_MS = 3_500;
const QUIET_MS = 2_500;
const STRAY_WAIT_MS = 10_000;
const MEAN_UNLOCK_MS = 15_000;
/** How long the operator takes to restart a replica that is stuck. */
const MEAN_RESTART_MS = 20_000;
const ONCE_FOR_MS = 3_000;

/** The story of a run. An episode has a few overlapping events, and the calendar skips the calm until the next one. */
export class Episodes {
  /** What the story waits for. Null once it has ended. */
  awaited: string | null = 'the faults to end';
  private readonly onCall: OnCall;
  private busyCount = 0;
  private migrationCount = 0;
  private isUnlocking = false;

  constructor(
    private readonly context: JobWorld,
    private readonly deployment: Deployment,
  ) {
    this.onCall = new OnCall(context);
  }

  async run(): Promise<void> {
    const { world, random, truth, audit } = this.context;
    while (!world.areFaultsOver) {
      const events = Array.from({ length: random.integer(0, 4) }, () => this.anyEvent());
      const lead = world.sleep(2 * (LEAD_MS + truth.skewMs));
      await (this.canSkip ? Promise.all([lead, ...events]) : lead);
      if (truth.isPaused && random.chance(0.4)) await this.onCall.control('resume');
      if (truth.nowMs < truth.clusterWellSinceMs) continue;
      if (random.chance(0.5)) await this.until('the last events', () => this.busyCount === 0);
      if (this.busyCount === 0 && random.chance(0.08)) await this.outage();
      else if (this.canSkip && world.plan.profile !== 'periods' && random.chance(0.05)) await this.wrongClock();
      await this.skip(random.chance(0.3) ? random.next() : 1);
    }
    await this.until('the last events', () => this.busyCount === 0 && this.deployment.isSteady);
    this.awaited = 'the job to be resumed';
    // With a short time-out, a command can end at a node that has been removed.
    do await this.onCall.control('resume');
    while (truth.isPaused);
    const sinceMs = truth.nowMs;
    while (!truth.successes.some(({ fireMs, startedAtMs }) => Math.min(fireMs, startedAtMs) > sinceMs)) {
      await this.skip(1);
      this.awaited = 'a success';
      await world.sleep(LEAD_MS);
    }
    if (truth.policy.runsAll) await this.onCall.dismiss();
    await this.until('the problems to end', () => audit.shown?.status.needsAttention === false);
    await this.until('the callers of runOnce', () => this.context.once.isIdle);
    this.awaited = null;
  }

  poll(): void {
    const { truth, random, audit, world } = this.context;
    if (this.busyCount > 0 || !this.deployment.isSteady) audit.idle.caused();
    for (const { replica, call } of truth.strays)
      if (call?.hangs && (world.areFaultsOver || random.chance(POLL_MS / MEAN_RESTART_MS)))
        this.deployment.living.find((app) => app === replica)?.kill();
    if (this.isUnlocking || truth.holdingRun?.call?.hangs !== true) return;
    this.isUnlocking = world.areFaultsOver || random.chance(POLL_MS / MEAN_UNLOCK_MS);
    if (this.isUnlocking) void this.onCall.unlock(KEYS.claim).then(() => (this.isUnlocking = false));
  }

  private get canSkip(): boolean {
    const { truth, timetables } = this.context;
    return timetables === NIGHTLY && truth.nowMs >= truth.clusterWellSinceMs;
  }

  private async anyEvent(): Promise<void> {
    const { context, deployment, onCall } = this;
    const { world, random, truth, audit } = context;
    const outageMs = random.between(0, 3 * world.plan.leaseTtlMs);
    const events: readonly (readonly [weight: number, act: () => unknown])[] = [
      [6, () => deployment.deploy()],
      [2, () => this.victim()?.kill()],
      [2, () => this.victim()?.disturb('frozen', outageMs)],
      [2, () => this.victim()?.disturb('cut off', outageMs)],
      [1, () => this.victim()?.stepClock(random.integer(-truth.skewMs, truth.skewMs))],
      [4, () => onCall.run()],
      [1, () => onCall.control('pause')],
      [1, () => onCall.control(random.pick(['resume', 'remove']))],
      [2, () => this.unlockFrozen(this.victim(), KEYS.claim)],
      [2, () => this.migration()],
      [truth.policy.runsAll ? 2 : 0, () => onCall.dismiss(random.shuffled(truth.runs)[0]?.fireMs)],
    ];
    this.busyCount += 1;
    audit.idle.caused();
    await world.sleep(random.exponential(MEAN_DELAY_MS));
    await random.pick(events.flatMap(([weight, act]) => Array.from({ length: weight }, () => act)))();
    this.busyCount -= 1;
  }

  private victim(): AppProcess | undefined {
    const { truth, random } = this.context;
    const { living } = this.deployment;
    const busy = random.chance(0.7) ? living.find((app) => app === truth.holdingRun?.replica) : undefined;
    return busy ?? random.shuffled(living)[0];
  }

  private async migration(): Promise<void> {
    const { world, random, truth } = this.context;
    const serial = (this.migrationCount += Number(random.chance(0.7)));
    const name = `migrate/${serial}`;
    for (const app of [...this.deployment.living, ...this.deployment.living])
      void migrate(app, name, serial % 3 === 0 ? ONCE_FOR_MS : undefined);
    await world.sleep(random.exponential(QUIET_MS));
    const [holder] = truth.keys.queueOf(`once/${name}`);
    const app = this.deployment.living.find((each) => holder && each === truth.ownerOf(holder));
    if (random.chance(0.2)) app?.kill();
    else if (random.chance(0.4)) await this.unlockFrozen(app, `once/${name}`);
  }

  /** The session survives so short a freeze, and the writes that fall due meanwhile are sent after the unlock. */
  private async unlockFrozen(app: AppProcess | undefined, lock: string): Promise<void> {
    const { world, random } = this.context;
    const frozenMs = world.plan.leaseTtlMs / 2;
    if (random.chance(0.8)) void app?.disturb('frozen', frozenMs + POLL_MS / 2);
    await world.sleep(frozenMs);
    await this.onCall.unlock(lock);
  }

  /** No replica is up for up to three periods. */
  private async outage(): Promise<void> {
    const { world, random, truth, note, audit, timetables } = this.context;
    const { timetable } = this.deployment.release;
    const durationMs = random.between(0, 3 * timetable.periodMs.max);
    note('job outage');
    audit.idle.caused();
    await this.deployment.scaleDown();
    await this.untilCalm();
    truth.calendar.skipTo(truth.nowMs + durationMs);
    await world.sleep(QUIET_MS);
    if (random.chance(0.3)) await this.onCall.run();
    if (random.chance(0.5)) await this.onCall.control(random.pick(['remove', 'pause', 'resume']));
    this.deployment.scaleUp(random.chance(0.3) ? random.pick(timetables) : timetable);
  }

  /** One clock leaps to the next fire time, and is then put right. */
  private async wrongClock(): Promise<void> {
    const { world, truth, audit, note } = this.context;
    await this.untilCalm();
    const [app, aheadMs] = [this.victim(), this.deployment.release.timetable.next(truth.nowMs) - truth.nowMs];
    if (app === undefined || aheadMs < HOUR_MS || truth.queue.length > 0) return;
    note('job wrong clock');
    audit.idle.caused();
    app.stepClock(aheadMs);
    await this.untilCalm();
    app.stepClock(0);
    await world.sleep(POLL_MS);
  }

  /** Skips this share of the time until the next fire time. */
  private async skip(share: number): Promise<void> {
    const { truth, note, audit } = this.context;
    if (!this.canSkip) return;
    await this.untilCalm();
    const nextMs = this.deployment.release.timetable.next(truth.nowMs - truth.slackMs - QUIET_MS);
    truth.calendar.skipTo(truth.nowMs + share * (nextMs - truth.skewMs - LEAD_MS - truth.nowMs));
    note('job calendar skips');
    await audit.poll();
    // The timers that were due go off now, while nothing gives the job a reason to write.
    await this.context.world.sleep(POLL_MS);
  }

  /** Only a function that hangs may outlast a skip, and only if no replica waits for its lock. */
  private async untilCalm(): Promise<void> {
    const { truth, audit } = this.context;
    let busyAtMs = truth.nowMs;
    await this.until('calm', () => {
      const open = truth.runs.filter(({ call, replica }) => !replica.isEnded && call?.end === null);
      const isRunning = open.some(
        ({ call, startedAtMs, replica }) =>
          !call?.hangs || truth.nowMs < startedAtMs + (replica.release.timeoutMs ?? 0) + PROMISED.stuckMs,
      );
      const isQueued = truth.queue.length > Number(open.some((run) => run === truth.holdingRun));
      const isChanging = !this.deployment.isSteady || truth.announced.some(({ isEnded }) => isEnded);
      const isAsked = this.busyCount > 0 || this.isUnlocking || audit.owed.isWaiting || truth.strays.length > 0;
      if (Number(truth.retryAtMs(truth.claimedRun)) > truth.nowMs) busyAtMs = truth.nowMs;
      // With `timeoutMs` too, a replica waits for a function that has lost its lock, and then takes a turn.
      const isAwaited = open.some(({ lockEndedAtMs: ms }) => ms <= truth.nowMs && truth.nowMs < ms + STRAY_WAIT_MS);
      if (isRunning || isQueued || isChanging || isAsked || isAwaited) busyAtMs = truth.nowMs;
      return truth.nowMs > busyAtMs + QUIET_MS + truth.skewMs;
    });
  }

  private async until(what: string, isDone: () => boolean): Promise<void> {
    this.awaited = what;
    while (!isDone()) await this.context.world.sleep(POLL_MS);
  }
}
