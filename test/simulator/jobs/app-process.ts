import type { CronJob, Latchkey } from '@latchkey/sdk';
import { SdkClient } from '../clients/sdk-client.js';
import { OUTAGES } from '../fleet/fleet-world.js';
import { REPORT_MS, type Release, type Replica } from './job-truth.js';
import type { JobWorld } from './job-world.js';
import type { Span } from './schedule-spans.js';

const FIRST_NUMBER = 10_000;
/** The time to notice a dead connection, and to get a new one and a new session. */
export const RECOVERY_MS = 8_000;
/** A replica sleeps for up to 10 s before it reads its clock again. */
const CLOCK_STEP_MS = 10_500;

export const SHUTDOWNS = ['stop', 'pool', 'close'] as const;
/** `pool` calls `stop()`, but closes the database pool at once. SIGKILL follows after `graceMs`. */
export type Shutdown = { readonly style: (typeof SHUTDOWNS)[number]; readonly graceMs: number };

/** One process of the application, with the real SDK, and what is done to it. */
export class AppProcess implements Replica {
  readonly sdk: SdkClient;
  readonly name: string;
  api: Latchkey | null = null;
  offsetMs: number;
  servingSinceMs = Infinity;
  stoppedAtMs = Infinity;
  isEnded = false;
  isClosing = false;
  hasClosedWell = false;
  isPoolClosed = false;
  isDisturbed = false;
  private job: CronJob | null = null;
  private readonly troubles: Span[] = [];
  private lastHeardMs = 0;

  constructor(
    readonly context: JobWorld,
    readonly release: Release,
  ) {
    const { truth, random, newClient } = context;
    const serial = truth.replicas.push(this);
    const jobClock = truth.calendar.clockOf(
      () => this.sdk.machine,
      () => this.offsetMs,
    );
    this.name = `r${serial}`;
    this.offsetMs = random.integer(-truth.skewMs, truth.skewMs);
    this.sdk = newClient(this.name, FIRST_NUMBER + serial, { jobClock });
  }

  get isWell(): boolean {
    return !this.isEnded && !this.isClosing && this.wasWellAt(this.context.truth.nowMs);
  }

  wasWellAt(ms: number): boolean {
    const isTroubled = this.troubles.some(({ fromMs, untilMs }) => fromMs - REPORT_MS <= ms && ms < untilMs);
    return !isTroubled && ms >= this.context.truth.clusterWellSinceMs;
  }

  get heardUntilMs(): number {
    return this.isWell ? this.context.truth.nowMs - REPORT_MS : this.lastHeardMs;
  }

  /** The process exits if it cannot start. */
  async boot(schedule: (api: Latchkey) => Promise<CronJob>): Promise<void> {
    const { truth } = this.context;
    const isEnabled = this.release.flaw !== 'disabled';
    if (isEnabled) truth.schedules.used(this.release.timetable, truth.nowMs);
    const core = await this.sdk.opened();
    if (core === null || this.stoppedAtMs < Infinity) return this.kill();
    this.api = SdkClient.publicApiOf(core);
    try {
      this.job = await schedule(this.api);
      if (isEnabled) this.servingSinceMs = truth.nowMs;
    } catch (error) {
      this.sdk.expect(error, [...OUTAGES, 'CLIENT_CLOSED']);
      this.kill();
    }
  }

  async shutDown({ style, graceMs }: Shutdown): Promise<void> {
    const { world, truth, note } = this.context;
    void world.sleep(graceMs).then(() => this.kill('job grace ends'));
    await this.sleep(0);
    if (this.stoppedAtMs < Infinity) return;
    note(`job shutdown ${style}`, this.name);
    this.stoppedAtMs = truth.nowMs;
    this.isPoolClosed = style === 'pool';
    if (style !== 'close') await this.job?.stop();
    const { isWell } = this;
    this.lastHeardMs = this.heardUntilMs;
    this.isClosing = true;
    await this.sdk.close();
    this.hasClosedWell = isWell && this.wasWellAt(truth.nowMs);
    this.kill('job process exits');
  }

  kill(what = 'job process killed'): void {
    if (this.isEnded) return;
    this.context.note(what, this.name);
    this.lastHeardMs = this.heardUntilMs;
    this.isEnded = true;
    this.sdk.machine.process.crash();
  }

  async disturb(how: 'frozen' | 'cut off', durationMs: number): Promise<void> {
    const { machine } = this.sdk;
    if (this.isDisturbed) return;
    this.context.note(`job process ${how}`, `${this.name} ${Math.round(durationMs)}`);
    this.trouble(durationMs + RECOVERY_MS);
    this.isDisturbed = true;
    if (how === 'frozen') machine.process.pause();
    else machine.isPartitioned = true;
    await this.context.world.sleep(durationMs);
    machine.process.resume();
    this.isDisturbed = machine.isPartitioned = false;
  }

  stepClock(offsetMs: number): void {
    this.context.note('job clock steps', `${this.name} ${offsetMs}`);
    this.trouble(CLOCK_STEP_MS);
    this.offsetMs = offsetMs;
  }

  /** Never resolves in a dead process. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.sdk.machine.setTimer(delayMs, resolve));
  }

  private trouble(durationMs: number): void {
    this.lastHeardMs = this.heardUntilMs;
    const { nowMs } = this.context.truth;
    this.troubles.push({ fromMs: nowMs, untilMs: nowMs + durationMs });
  }
}
