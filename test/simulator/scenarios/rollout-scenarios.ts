import type { RolloutAssignment, RolloutStatus } from '@latchkey/contracts';
import { bytesOf, textOf } from '../clients/text-bytes.js';
import { Interrupted, WrongResult, type ScenarioRun } from './scenario-run.js';

const POLL_MS = 10;
const MAX_POLLS = 20;
/** Longer than any run, so that only the operator can end the bake. */
const BAKE_MS = 3_600_000;

type Started = { readonly namespace: string; readonly lease: string; readonly id: number };

/**
 * One reader takes a roll-out as far as its bake, where the operator promotes or aborts it. The `fleet` profile has
 * real instances.
 */
export async function rollOut(run: ScenarioRun): Promise<void> {
  const [namespace, lease] = [run.name, await run.lease()];
  await run.call({ op: 'configReport', lease, reader: 0, namespaces: [namespace], path: '', revision: 1 });
  const { instances } = await run.call({ op: 'configStatus', namespace });
  await run.call({ op: 'watchRollouts', lease });
  const changes = ['a', 'b'].map((key) => ({ key, value: bytesOf('1') }));
  const rollout = { stages: [1], bakeMs: BAKE_MS };
  const start = await run.attempt({ op: 'rolloutStart', namespace, changes, rollout }, 'NO_INSTANCES');
  if (start === null) return run.check(!run.state.leases.has(lease), 'the reader was not counted');
  run.checkEqual(
    'the readers',
    instances.map((reader) => [reader.lease, reader.state]),
    [[lease, 'current']],
  );
  const started = { namespace, lease, id: start.id };
  run.checkEqual('the candidate', (await assignment(run, started, 'check')).changes, changes);
  await run.call({ op: 'rolloutReport', lease, id: start.id, verdict: 'accepted' });
  await assignment(run, started, 'canary');
  await run.call({ op: 'rolloutReport', lease, id: start.id, verdict: 'applied' });
  await run.call({ op: 'rolloutHealth', lease, id: start.id });
  await decide(run, started);
  await run.call({ op: 'configReportEnd', lease, reader: 0 });
  await run.call({
    op: 'configStartFailed',
    lease,
    namespaces: [namespace],
    path: '',
    rejectedRevision: 1,
    reason: 'no',
  });
  await run.call({ op: 'holdReport', event: 'failed', space: 'locks', names: [namespace], fencingToken: 1, lease });
  run.checkEqual('the readers in the end', (await run.call({ op: 'configStatus', namespace })).instances, []);
  await run.call({ op: 'leaseAbandon', id: lease });
  run.check(!run.state.leases.has(lease), 'an abandoned lease lives on');
}

async function decide(run: ScenarioRun, started: Started): Promise<void> {
  const { namespace, id } = started;
  const op = run.random.pick(['rolloutPromote', 'rolloutAbort'] as const);
  const isDone = (await run.attempt({ op, namespace, id }, 'CONFLICT')) !== null;
  const status = await statusOf(run, started);
  const isPromoted = isDone && op === 'rolloutPromote';
  run.checkEqual('the outcome', status.phase, isPromoted ? 'promoted' : 'aborted');
  run.checkEqual(
    'the stored settings',
    run.state.range(`config/${namespace}/`).map(({ value, modRevision }) => [textOf(value), modRevision]),
    isPromoted ? Array.from({ length: 2 }, () => ['1', status.revision]) : [],
  );
  const { rollouts } = await run.call({ op: 'rolloutList', namespace });
  run.checkEqual(
    'the list',
    rollouts.map((listed) => [listed.id, listed.phase]),
    [[id, status.phase]],
  );
}

/** @throws Interrupted if faults delay the leader, or have aborted the roll-out */
async function assignment(
  run: ScenarioRun,
  started: Started,
  role: RolloutAssignment['role'],
): Promise<RolloutAssignment> {
  for (let poll = 0; poll < MAX_POLLS; poll += 1) {
    const [assigned] = (await run.call({ op: 'rolloutAssignments', lease: started.lease })).assignments;
    if (assigned?.role === role) return assigned;
    if (assigned === undefined) {
      const cause = (await statusOf(run, started)).abort?.cause;
      // A reader that expires between its check and the first stage leaves nobody to be the canary.
      const hasLeft = role === 'canary' && cause === 'instancesLeft' && !run.state.leases.has(started.lease);
      run.check(
        cause === 'sessionExpired' || cause === 'silent' || hasLeft,
        `the only reader has no assignment (${cause})`,
      );
      break;
    }
    await run.world.sleep(POLL_MS);
  }
  throw new Interrupted();
}

async function statusOf(run: ScenarioRun, { namespace, id }: Started): Promise<RolloutStatus> {
  const { rollout } = await run.call({ op: 'rolloutStatus', namespace, id });
  if (rollout === null) throw new WrongResult(`roll-out ${id} is unknown`);
  return rollout;
}
