import type { ApplyResult } from '@latchkey/state-machine';
import type { ClientWorld } from '../clients/sdk-client.js';
import type { NewClient } from '../fleet/fleet-world.js';
import { OneSuccess } from '../invariants/one-success.js';
import { RunExclusion } from '../invariants/run-exclusion.js';
import { Random } from '../world/random.js';
import { RECOVERY_MS } from './app-process.js';
import { Calendar } from './calendar.js';
import { Deployment } from './deployment.js';
import { Episodes, LEAD_MS } from './episodes.js';
import { JobAudit } from './job-audit.js';
import { JobTruth, type Policy } from './job-truth.js';
import { POLL_MS, type JobWorld } from './job-world.js';
import { CLOCK_CHANGES, DAY_MS, FREQUENT, INTERVALS, NIGHTLY, timeOf, type Timetable } from './timetables.js';

const SKEWS_MS = [0, 0, 300, 2_000];
const RETRY = { attempts: 3, backoffMs: 1_500 };
const POLICIES: readonly Policy[] = [{ runsAll: true }, { retry: RETRY }, { runsAll: true, retry: RETRY }];

function timetablesOf(profile: string, random: Random): readonly Timetable[] {
  if (profile === 'nightly' || (profile !== 'frequent' && random.chance(0.4))) return NIGHTLY;
  return profile === 'periods' ? [...FREQUENT.slice(1, 3), ...INTERVALS] : FREQUENT;
}

/** The workload of the profiles `jobs`, `nightly`, `frequent` and `periods`: a service with one cron job, which also calls `runOnce`. */
export class Jobs {
  private readonly context: JobWorld;
  private readonly deployment: Deployment;
  private readonly episodes: Episodes;

  constructor({ world, network }: ClientWorld, newClient: NewClient) {
    const { seed, profile, faults } = world.plan;
    const random = new Random(seed, profile);
    const timetables = timetablesOf(profile, random);
    const timetable = random.pick(timetables);
    const firstMs = timetable.next(random.pick(CLOCK_CHANGES) - random.between(1, 5) * DAY_MS);
    const calendar = new Calendar(world, firstMs - 3 * LEAD_MS);
    const policy = profile === 'periods' ? random.pick(POLICIES) : {};
    const truth = new JobTruth(calendar, policy.runsAll ?? random.chance(0.7), random.pick(SKEWS_MS), policy);
    if (profile !== 'jobs' && Object.keys(faults).every((name) => name === 'tinySteps'))
      truth.clusterWellSinceMs = truth.nowMs + 2 * LEAD_MS;
    const as = (invariant: string) => (message: string) => world.violate({ invariant, message });
    const note = (what: string, detail = ''): void =>
      world.trace.note(world.nowMs, null, what, { detail: `${timeOf(truth.nowMs)} ${detail}` });
    const once = new OneSuccess(as('oneSuccess'), truth.keys);
    const [audit, exclusion] = [new JobAudit({ truth, once, as, note }), new RunExclusion(as('runExclusion'))];
    this.context = { world, network, random, newClient, timetables, truth, audit, exclusion, once, note };
    this.deployment = new Deployment(this.context, timetable);
    this.episodes = new Episodes(this.context, this.deployment);
  }

  get calendarDays(): number {
    const { nowMs, startMs } = this.context.truth.calendar;
    return (nowMs - startMs) / DAY_MS;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { world, audit } = this.context;
    void this.episodes.run();
    for (; !isOver(); await world.sleep(POLL_MS)) {
      this.deployment.supervise();
      this.episodes.poll();
      await audit.poll();
    }
    audit.idle.caused();
    await this.deployment.scaleDown();
  }

  committed({ revisions }: ApplyResult): void {
    for (const revision of revisions) this.context.audit.committed(revision);
  }

  /** Every node is up and connected from now on. */
  clusterHealed(): void {
    const { truth } = this.context;
    truth.clusterWellSinceMs = Math.min(truth.clusterWellSinceMs, truth.nowMs + 2 * RECOVERY_MS);
  }

  /** Null once a new fire time has succeeded, the job has no problem, and every call of `runOnce` has ended. */
  whatIsUnsettled(): string | null {
    const { awaited } = this.episodes;
    return awaited && `waiting for ${awaited}, with ${JSON.stringify(this.context.audit.shown?.status.problems)}`;
  }
}
