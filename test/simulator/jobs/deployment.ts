import { scheduleBilling } from './app-functions.js';
import { AppProcess, SHUTDOWNS, type Shutdown } from './app-process.js';
import type { Release } from './job-truth.js';
import { POLL_MS, type JobWorld } from './job-world.js';
import type { Timetable } from './timetables.js';

const FLAWS = ['throws', 'crashes', 'hangs', 'crash loop', 'disabled'] as const;
const TIMEOUTS_MS = [null, null, 3_000, 9_000];
const GRACES_MS = [600, 2_000, 10_000];
const MEAN_REPLACEMENT_MS = 600;
const MEAN_BAD_RELEASE_MS = 5_000;
const MEAN_CRASH_LOOP_MS = 1_500;

/** A place for one replica. Its process is restarted when it ends, unless it has no release. */
type Slot = { release: Release | null; app: AppProcess | null };

/** The replicas of the application, and the ways in which an orchestrator replaces them. */
export class Deployment {
  release: Release;
  private readonly slots: readonly Slot[];
  private started: readonly AppProcess[] = [];
  private isDeploying = false;

  constructor(
    private readonly context: JobWorld,
    timetable: Timetable,
  ) {
    const { random } = context;
    this.release = { version: 1, timetable, timeoutMs: random.pick(TIMEOUTS_MS), flaw: null };
    this.slots = Array.from({ length: random.pick([1, 2, 3, 6]) }, () => ({ release: this.release, app: null }));
  }

  get living(): readonly AppProcess[] {
    return this.started.filter(({ isEnded }) => !isEnded);
  }

  /** Whether exactly the wanted processes are up and well. */
  get isSteady(): boolean {
    const wanted = this.slots.filter(({ release }) => release !== null);
    return wanted.length === this.living.length && wanted.every(({ app }) => app?.isWell && app.api !== null);
  }

  supervise(): void {
    for (const slot of this.slots) if (slot.app?.isEnded !== false && this.context.random.chance(0.3)) this.start(slot);
  }

  /** A release with a flaw is always rolled back, and some others are. */
  async deploy(): Promise<void> {
    const { world, random, note, timetables } = this.context;
    if (this.isDeploying) return;
    this.isDeploying = true;
    const next: Release = {
      version: this.release.version + 1,
      timetable: random.chance(0.35) ? random.pick(timetables) : this.release.timetable,
      timeoutMs: random.pick(TIMEOUTS_MS),
      flaw: random.chance(0.3) ? random.pick(FLAWS) : null,
    };
    if (next.timetable !== this.release.timetable) note('job schedule changes');
    if (next.flaw !== null) note(`job release ${next.flaw}`);
    if (next.flaw !== null || random.chance(0.2)) {
      const slots = this.slots.slice(0, random.integer(1, this.slots.length));
      await this.replace(slots, next);
      await world.sleep(random.exponential(MEAN_BAD_RELEASE_MS));
      note(slots.length < this.slots.length ? 'job rollback half way' : 'job rollback');
      await this.replace(slots, this.release);
    } else await this.replace(this.slots, (this.release = next));
    this.isDeploying = false;
  }

  async scaleDown(): Promise<void> {
    const shutdown = this.anyShutdown();
    for (const slot of this.slots) slot.release = null;
    await Promise.all(this.living.map((app) => this.end(app, shutdown)));
  }

  scaleUp(timetable: Timetable): void {
    this.release = { ...this.release, timetable };
    for (const slot of this.slots) slot.release = this.release;
  }

  private async replace(slots: readonly Slot[], release: Release): Promise<void> {
    const { world, random, note } = this.context;
    const [strategy, shutdown] = [random.pick(['rolling', 'rolling', 'stop first', 'recreate']), this.anyShutdown()];
    note(`job deploy ${strategy}`, `v${release.version}`);
    for (let left = slots; left.length > 0;) {
      // The worst order follows the run from one old replica to the next.
      const busy = left.find(({ app }) => app === this.context.truth.holdingRun?.replica);
      const batch = strategy === 'recreate' ? left : [busy ?? random.pick(left)];
      const old = batch.flatMap(({ app }) => app ?? []);
      left = left.filter((slot) => !batch.includes(slot));
      for (const slot of batch) this.start(Object.assign(slot, { release: strategy === 'rolling' ? release : null }));
      await world.sleep(random.exponential(MEAN_REPLACEMENT_MS));
      await Promise.all(old.map((app) => this.end(app, shutdown)));
      for (const slot of batch) slot.release = release;
    }
  }

  private anyShutdown(): Shutdown {
    const { random } = this.context;
    return { style: random.pick(SHUTDOWNS), graceMs: random.pick(GRACES_MS) };
  }

  private async end(app: AppProcess, shutdown: Shutdown): Promise<void> {
    void app.shutDown(shutdown);
    while (!app.isEnded) await this.context.world.sleep(POLL_MS);
  }

  private start(slot: Slot): void {
    const { world, random, note, audit } = this.context;
    if (slot.release === null) return;
    const app = (slot.app = new AppProcess(this.context, slot.release));
    const { version, timetable, flaw } = slot.release;
    note('job process starts', `${app.name} v${version} ${timetable.expression} ${timetable.timeZone} ${app.offsetMs}`);
    audit.idle.caused();
    this.started = [...this.living, app];
    void app.boot((api) => scheduleBilling(app, api));
    if (flaw === 'crash loop') void world.sleep(random.exponential(MEAN_CRASH_LOOP_MS)).then(() => app.kill());
  }
}
