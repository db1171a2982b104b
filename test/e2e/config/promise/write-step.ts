import { LatchkeyError, type ConfigWarning, type RolloutPlan } from '@latchkey/sdk';
import type { Caller } from './callers.js';
import type { IntentContext, Intent, SendOptions, Sent } from './intents.js';
import { changeOf, checkNothingLost, checkWarnings, readsAny, type Change } from './oracle.js';
import { announcesAbort, checkPredicted, describeWarning, planned } from './plans.js';
import { canonical, isBelow, type Namespace } from './settings.js';
import { checkNotApplied, Trial, type Attempt } from './trial.js';
import { check } from './violation.js';
import type { World } from './world.js';

export const MODES = ['plain', 'check', 'rollout', 'background'] as const;
/** Longer than the steps that run beside such a roll-out. */
export const BACKGROUND_BAKE_MS = 12_000;
const STAGES: readonly RolloutPlan['stages'][] = [[1], [1], [2], ['100%'], [1, '50%']];

export function drawAuthor(world: World, namespace: Namespace): Promise<Caller> {
  return world.caller(world.random.pick(['operator', 'developer', namespace === 'base' ? 'platform' : 'team']));
}

/** Plans a write, makes it, and judges the outcome. */
export async function write(
  world: World,
  namespace: Namespace,
  intentOf: (context: IntentContext) => Intent,
): Promise<void> {
  const { random } = world;
  const author = await drawAuthor(world, namespace);
  const mode = random.pick(world.running === null ? MODES : (['plain', 'plain', 'plain', 'check', 'rollout'] as const));
  const options = drawOptions(world, mode);
  const intent = intentOf({
    ...world.intentContext(namespace),
    isForRollout: mode === 'rollout' || mode === 'background',
  });
  const change = changeOf(namespace, intent, world.store);
  world.log.push(`${author.role} in ${namespace}: ${intent.text}; ${mode} ${JSON.stringify(options)}`);
  world.count(intent.kind, mode);
  world.markers.written(namespace, intent.writes);
  // Whether an equal secret counts as a change depends on the right to reveal it.
  const isSameForAll = ![...intent.writes.values()].some((setting) => setting?.secret === true);
  const planner = isSameForAll && random.chance(0.4) ? await world.caller('ci') : author;
  const answer = random.chance(0.7) ? await planned(world, planner, change) : null;
  if (answer instanceof LatchkeyError) check(answer.code === refusalOf(world, change), 'wrongPlan', answer.message);
  else if (answer !== null)
    check(refusalOf(world, change) === null, 'wrongPlan', 'it passes what the write must refuse');
  const attempt = { author, change, options, plan: answer instanceof LatchkeyError ? null : answer };
  const sent = await author.told(intent.send(author.latchkey.config(namespace), options));
  if (sent instanceof LatchkeyError) return refused(world, attempt, sent);
  const { warnings = [] } = sent;
  world.log.push(...warnings.map((warning) => `  ${describeWarning(warning)}`));
  check(refusalOf(world, change) === null, 'wrongStore', 'the write was not refused');
  world.count(...(sent.notes ?? []).map(({ code }) => code));
  world.promised = null;
  if (!sent.rollout) return stored(world, attempt, sent);
  const trial = new Trial(world, attempt, sent.rollout, warnings);
  if (mode === 'background') world.running = trial;
  else {
    if (world.running !== null) world.running.isOutdated = true;
    if (world.running !== null) world.running.isEndangered ||= trial.isEndangered;
    await trial.finish();
  }
}

function drawOptions({ random }: World, mode: (typeof MODES)[number]): SendOptions {
  // Forced, so that the warnings and reports about bad values are put to the test.
  const strict = { force: true, ...(random.chance(0.25) && { strict: true as const }) };
  if (mode === 'plain') return strict;
  const bakeMs = mode === 'background' ? BACKGROUND_BAKE_MS : 0;
  const stages = mode === 'check' ? { stages: [] } : { stages: random.pick(STAGES), bakeMs };
  return { ...strict, rollout: { ...stages, ...(random.chance(0.5) ? { ifRunning: true } : {}) } };
}

/** The refusal that the write must get, however it is sent. */
function refusalOf(world: World, { namespace, intent, before }: Change): string | null {
  const isFileEmpty = intent.placeholders.length === 0 && [...intent.writes.values()].every((each) => each === null);
  if (intent.kind === 'prune' && isFileEmpty && before[namespace].size > 0) return 'INVALID_ARGUMENT';
  const prefixes = [...world.schemas[namespace]];
  const breaks = [...intent.writes].some(([key, setting]) =>
    prefixes.some((each) => breaksSchema(each, key, setting?.value)),
  );
  return breaks ? 'SCHEMA_VIOLATION' : null;
}

export const SCHEMAS = {
  'limits/': { type: 'string', not: { pattern: 'offSchema' } },
  'db/': { type: 'string', not: { pattern: 'offSchema' } },
  'flags/': { type: 'object' },
};

export function breaksSchema(prefix: string, key: string, value: unknown): boolean {
  if (value === undefined || !key.startsWith(prefix)) return false;
  return prefix === 'flags/' ? typeof value !== 'object' : canonical(value).endsWith('offSchema');
}

async function refused(world: World, { change, options, plan }: Attempt, error: LatchkeyError): Promise<void> {
  const { namespace, changed } = change;
  const { readers } = world.fleet;
  const isRolloutRunning = world.running?.change.namespace === namespace;
  world.log.push(`  ${error.code}: ${error.message}`);
  world.count(error.code);
  const warnings: readonly ConfigWarning[] = Object(error.details)['warnings'] ?? [];
  const causes: Record<string, boolean> = {
    STRICT_REFUSED: options.strict === true && warnings.length > 0,
    CONFLICT: options.rollout !== undefined && isRolloutRunning,
    NO_INSTANCES: options.rollout?.ifRunning !== true && !readers.some((each) => readsAny(each, namespace, changed)),
  };
  check(causes[error.code] ?? error.code === refusalOf(world, change), 'falseAlarm', error.message);
  checkWarnings(warnings, change, { running: world.running?.change, readers, isRolloutRunning });
  // A second roll-out is refused in any case, so it is not warned of the first.
  if (error.code === 'STRICT_REFUSED' && plan !== null && causes['CONFLICT'] === false)
    checkPredicted(plan, warnings, 'node');
  await world.expectStored(world.store);
  check((await world.running?.hasEnded()) !== true, 'wrongStore', 'a refused write has ended the roll-out');
}

/** A placeholder leaves its secret as it is, also to a roll-out. */
const decides = ({ writes, scope, placeholders }: Intent, key: string): boolean =>
  !placeholders.includes(key) && (writes.has(key) || (scope !== null && isBelow(key, scope)));

/** The write has taken effect at once: it was plain, or had nothing to roll out. */
async function stored(world: World, { author, change, options, plan }: Attempt, sent: Sent): Promise<void> {
  const { namespace, intent, changed } = change;
  const { running, fleet } = world;
  const { warnings = [], revision = 0 } = sent;
  const isRolloutRunning = running?.change.namespace === namespace;
  world.count(...warnings.map(({ code }) => code));
  check(options.strict !== true || warnings.length === 0, 'falseSuccess', 'a strict write was stored with a warning');
  checkWarnings(warnings, change, { running: world.running?.change, readers: fleet.readers, isRolloutRunning });
  if (plan !== null) checkPredicted(plan, warnings, 'node');
  if (running !== null) running.isOutdated = true;
  if (running !== null && isRolloutRunning) {
    const names = (keys: Iterable<string>): boolean => [...keys].some((key) => decides(intent, key));
    if (names(running.change.changed.keys())) running.veto ??= 'a later write has named its key';
    const isStrict = running.attempt.options.strict === true;
    const hides = (key: string): boolean => [...intent.writes.keys()].some((written) => isBelow(written, key));
    const keys = [...running.change.intent.writes.keys()];
    running.isEndangered ||= names(keys) || (isStrict && keys.some(hides));
    const isAborted = (await running.status()).abort?.cause === 'overwritten';
    const isTold = warnings.some(announcesAbort);
    check(
      isTold === isAborted,
      isTold ? 'falseAlarm' : 'falseSuccess',
      'the write and the roll-out disagree about an abort',
    );
  }
  const config = author.latchkey.config(namespace);
  const wait = changed.size > 0 ? await author.told(config.waitForInstances(revision)) : null;
  await world.expectStored(change.after);
  if (wait instanceof LatchkeyError) checkNotApplied(world, change, wait);
  if (wait instanceof LatchkeyError || warnings.length > 0) return;
  world.count('cleanWrite');
  world.promised = change;
  world.checkPromise();
  checkNothingLost(change, fleet.readers, false);
}
