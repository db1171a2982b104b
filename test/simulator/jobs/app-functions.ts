// The application's code: a billing run on a schedule, and a migration that runs once.
import type { CronContext, CronJob, Latchkey } from '@latchkey/sdk';
import { OUTAGES } from '../fleet/fleet-world.js';
import type { Progress } from '../invariants/job-checkpoints.js';
import { checkAbort } from '../invariants/true-outcomes.js';
import type { AppProcess } from './app-process.js';
import { JOB, KEYS, textOf, type Call } from './job-truth.js';

const STEPS = 6;
const STEP_MS = [0, 100, 600, 1_200, 2_500];
const MISHAP_CHANCE = 0.15;
const MEAN_MIGRATION_MS = 1_200;
const LOSSES = [...OUTAGES, 'LOCK_NOT_HELD', 'CLIENT_CLOSED'] as const;

export function scheduleBilling(app: AppProcess, api: Latchkey): Promise<CronJob> {
  const { truth, note } = app.context;
  const { timetable, timeoutMs, flaw } = app.release;
  const { runsAll, retry } = truth.policy;
  const log = (line: string): void => {
    // A stack has the paths of this machine.
    note('job log', `${app.name} ${line.split('\n')[0]}`);
    if (/is not working|has stopped|could not record/.test(line)) app.sdk.expect(line, []);
  };
  return api.cron(JOB, timetable.expression, (context: CronContext<Progress>) => observe(app, context), {
    timeZone: timetable.timeZone,
    catchUp: runsAll ? 'all' : truth.catchUp,
    ...(retry && { retry }),
    timeoutMs: timeoutMs ?? undefined,
    disabled: flaw === 'disabled',
    logger: { warn: log, error: log },
  });
}

async function observe(app: AppProcess, context: CronContext<Progress>): Promise<void> {
  const { world, truth, audit, exclusion, note } = app.context;
  const { fencingToken, fireTime, signal, checkpoint } = context;
  const run = truth.runs.find(({ token }) => token === fencingToken);
  if (run?.call !== null || run.fireMs !== fireTime.getTime())
    return world.violate({ invariant: 'allowedStarts', message: `a call with token ${fencingToken} has no record` });
  const earlier = truth.awaited.get(app);
  if (earlier?.call?.end === null && !truth.mayBeGivenUp(earlier))
    world.violate({ invariant: 'runExclusion', message: `${textOf(run)} starts beside ${textOf(earlier)}` });
  if (app.release.timeoutMs === null) truth.awaited.set(app, run);
  const call: Call = (run.call = {
    startedAtMs: truth.nowMs,
    aheadMs: app.offsetMs,
    signal,
    hangs: false,
    hasSaveFailed: false,
    usesCheckpoints: checkpoint !== undefined,
    timedOutAtMs: null,
    end: null,
    endedAtMs: Infinity,
  });
  note(checkpoint === undefined ? 'job function starts' : 'job function resumes', `${app.name} ${fencingToken}`);
  audit.checkpoints.given(run, checkpoint);
  signal.addEventListener('abort', () => {
    note('job signal aborts', `${app.name} ${fencingToken} ${signal.reason.name}`);
    if (call.end !== null) return;
    if (signal.reason.name === 'TimeoutError') call.timedOutAtMs = truth.nowMs;
    checkAbort(truth, run, (message) => world.violate({ invariant: 'trueOutcomes', message }));
  });
  let hasThrown = true;
  try {
    await exclusion.during({ name: KEYS.claim, sdk: app.sdk, held: context }, () => bill(app, context, call));
    hasThrown = false;
  } finally {
    const wasCutShort = signal.aborted || call.hasSaveFailed || (hasThrown && context.lock.remainingMs === 0);
    call.end = { hasThrown, wasCutShort, wasStopping: app.stoppedAtMs < Infinity };
    call.endedAtMs = truth.nowMs;
    note('job function ends', `${app.name} ${fencingToken} ${JSON.stringify(call.end)}`);
  }
}

async function bill(app: AppProcess, context: CronContext<Progress>, call: Call): Promise<void> {
  const { world, random, note } = app.context;
  const { signal, checkpoint } = context;
  const isUnlucky = !world.areFaultsOver && random.chance(MISHAP_CHANCE);
  const flaw = app.release.flaw ?? (isUnlucky ? random.pick(['throws', 'crashes', 'hangs']) : null);
  const onAbort = random.pick(['returns', 'throws', 'goes on']);
  const [stepMs, saves] = [world.areFaultsOver ? 0 : random.pick(STEP_MS), random.chance(0.5)];
  const lastStep = flaw === null ? STEPS : random.integer(0, STEPS);
  for (let done = checkpoint?.done ?? 0; done < lastStep; done += 1) {
    await app.sleep(stepMs);
    if (app.isPoolClosed) throw new Error('the pool is closed');
    call.usesCheckpoints ||= saves;
    const saving = saves ? save(app, context, done + 1) : null;
    const caught = saving?.catch(() => (call.hasSaveFailed = true));
    if (random.chance(0.7)) await (random.chance(0.7) ? saving : caught);
    if (onAbort === 'throws') signal.throwIfAborted();
    if (onAbort === 'returns' && signal.aborted) return;
  }
  const isFlaky = world.plan.profile === 'periods' && !world.areFaultsOver && random.chance(0.5);
  if (flaw === 'throws' || isFlaky) throw new Error('the billing failed');
  if (flaw !== 'crashes' && flaw !== 'hangs') return;
  note(`job function ${flaw}`, app.name);
  if (flaw === 'crashes') app.kill();
  call.hangs = true;
  await new Promise(() => undefined);
}

async function save(app: AppProcess, context: CronContext<Progress>, done: number): Promise<void> {
  const progress = { fireMs: context.fireTime.getTime(), token: context.fencingToken, done };
  try {
    await context.save(progress);
    app.context.audit.checkpoints.confirmed(progress);
  } catch (error) {
    app.context.note('job save fails', `${app.name} ${app.sdk.expect(error, LOSSES)}`);
    throw error;
  }
}

/** The function's result is its fencing token. */
export async function migrate(app: AppProcess, name: string, forMs: number | undefined): Promise<void> {
  const { once, exclusion, random, note } = app.context;
  await app.sleep(random.exponential(MEAN_MIGRATION_MS));
  if (app.api === null) return;
  const failure = new Error('the migration failed');
  const caller = once.called({ key: `once/${name}`, forMs, replica: app });
  try {
    const result = await app.api.runOnce(
      name,
      (held) =>
        exclusion.during({ name: caller.key, sdk: app.sdk, held }, async () => {
          once.started(caller, held.fencingToken);
          await app.sleep(random.exponential(MEAN_MIGRATION_MS));
          if (random.chance(0.3)) throw failure;
          caller.hasSucceeded = !held.signal.aborted;
          return held.fencingToken;
        }),
      { forMs },
    );
    note(caller.token === null ? 'once skips' : 'once succeeds', `${app.name} ${name}`);
    once.resolved(caller, result);
  } catch (error) {
    const code = error === failure ? null : app.sdk.expect(error, LOSSES);
    note('once fails', `${app.name} ${name} ${code}`);
    once.rejected(caller, code, Object(error).details?.hasRun === true);
  }
}
