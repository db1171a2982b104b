import { checkByRevision, checkRegistersBySearch } from './linearizability/index.js';
import { Workload } from './clients/workload.js';
import { Nemesis } from './faults/nemesis.js';
import type { RolloutCounts } from './fleet/rollout-ledger.js';
import type { Violation } from './invariants/all-invariants.js';
import { checkLiveness } from './liveness.js';
import { planFor, type PlanOptions, type SimulationPlan } from './plan.js';
import type { OperationCounts } from './scenarios/scenario-run.js';
import { Standbys } from './standbys/standbys.js';
import type { TraceLine } from './world/trace.js';
import { World } from './world/world.js';

export type SimulationResult = {
  readonly plan: SimulationPlan;
  /** Null if all invariants held. */
  readonly violation: Violation | null;
  /** A hash of the whole trace. */
  readonly traceHash: string;
  readonly traceLineCount: number;
  readonly virtualMs: number;
  /** How far the calendar of a cron job has moved. */
  readonly calendarDays: number;
  readonly eventCount: number;
  readonly operationCount: number;
  readonly acknowledgedCount: number;
  readonly lockGrantCount: number;
  /** Successful responses that scenarios have checked. */
  readonly checkedOperations: OperationCounts;
  /** How the roll-outs of the profile `fleet` ended. */
  readonly rollouts: RolloutCounts;
  readonly committedIndex: number;
  /** The end of the trace. */
  readonly lastLines: readonly TraceLine[];
};

/**
 * Runs a cluster and its clients in virtual time: first with the plan's faults, then without, to check that it
 * recovers. Finally checks that the client history is linearizable. The same options always give the same trace.
 *
 * @example const { violation } = await simulate({ seed: 42, seconds: 60 });
 */
export async function simulate(
  options: PlanOptions,
  listener: ((line: TraceLine) => void) | null = null,
): Promise<SimulationResult> {
  const plan = planFor(options);
  const world = new World(plan, listener);
  const workload = new Workload(world);
  const nemesis = new Nemesis(world);
  const standbys = plan.profile === 'standbys' ? new Standbys(world) : null;
  standbys?.begin();
  for (const node of world.nodes) if (node.isSupervised) node.start();
  nemesis.begin();
  workload.begin();
  await world.runUntil(plan.safetyMs);
  nemesis.stop();
  if (standbys !== null) await standbys.finish();
  if (world.violation === null) await checkLiveness(world, workload, nemesis.operator);
  if (world.violation === null) checkDisks(world);
  if (world.violation === null) checkHistory(world, workload);
  return {
    plan,
    violation: world.violation,
    traceHash: world.trace.hash,
    traceLineCount: world.trace.lineCount,
    virtualMs: world.nowMs,
    calendarDays: workload.jobs?.calendarDays ?? 0,
    eventCount: world.eventCount,
    operationCount: workload.history.operationCount,
    acknowledgedCount: workload.history.acknowledgedCount,
    lockGrantCount: workload.grantCount,
    checkedOperations: workload.checkedOperations,
    rollouts: workload.fleet?.ledger.counts ?? {},
    committedIndex: world.committed.committedIndex,
    lastLines: world.trace.lastLines,
  };
}

function checkHistory(world: World, workload: Workload): void {
  const { history } = workload.history;
  const [first] = checkByRevision(history);
  if (first !== undefined) world.violate({ invariant: `linearizability/${first.rule}`, message: first.message });
  // A check that did not finish has not passed.
  const [finding] = checkRegistersBySearch(history.operations).findings;
  if (finding !== undefined)
    world.violate({ invariant: `linearizability/search/${finding.verdict}`, message: finding.message });
}

function checkDisks(world: World): void {
  for (const { id, disk } of world.nodes) {
    const changed = disk.image.firstChanged();
    if (changed === null) continue;
    world.violate({
      invariant: 'sharedMemory',
      message: `somebody has changed entry ${changed} in the memory of ${id}`,
    });
  }
}
