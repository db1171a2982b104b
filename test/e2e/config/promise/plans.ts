import { LatchkeyError, type ConfigWarning, type InstanceVerdict } from '@latchkey/sdk';
import { validates } from './application.js';
import type { Caller } from './callers.js';
import type { Prediction } from './intents.js';
import { checkWarnings, isAffected, readsAny, type Change } from './oracle.js';
import { canonical } from './settings.js';
import { check } from './violation.js';
import type { World } from './world.js';
import { shownSides } from './secrets.js';

const OF_INSTANCES: ReadonlySet<string> = new Set(['UNUSED', 'DEFAULTED', 'NO_EFFECT']);

export const describeWarning = ({ code, keys }: ConfigWarning): string => `${code} ${keys.join(', ')}`;

/** Only the sentence tells whether the write aborts the roll-out. Its keys are a sample. */
export const announcesAbort = ({ code, message }: ConfigWarning): boolean =>
  code === 'ROLLOUT_RUNNING' && /would abort it|has aborted it/.test(message);

const nameOf = ({ name, pid }: InstanceVerdict): string => `${name}-${pid}`;

/** Plans a write, and compares the plan with the model. It must store nothing, and leave a roll-out alone. */
export async function planned(world: World, planner: Caller, change: Change): Promise<Prediction | LatchkeyError> {
  const { namespace, intent } = change;
  const { readers } = world.fleet;
  const applied = readers.map((reader) => reader.applied());
  const plan = await planner.told(intent.plan(planner.latchkey.config(namespace)));
  const verdict = plan instanceof LatchkeyError ? plan.message : plan.accepted === true ? 'accepted' : 'rejected';
  const warnings = plan instanceof LatchkeyError ? [] : (plan.warnings ?? []);
  world.log.push(`  plan by ${planner.role}: ${[verdict, ...warnings.map(describeWarning)].join('; ')}`);
  await world.expectStored(world.store);
  const isUntouched = readers.every((reader, index) => reader.applied() === applied[index]);
  check(isUntouched, 'wrongPlan', 'the plan has called an apply hook');
  const abort = (await world.running?.status())?.abort ?? null;
  check(abort === null, 'wrongPlan', `the plan has aborted the roll-out: ${abort?.message}`);
  if (plan instanceof LatchkeyError) return plan;
  world.count(plan.accepted === true ? 'planAccepted' : 'planRejected');
  checkChanges(world, plan, change);
  checkVerdicts(world, plan, change);
  if (plan.accepted === true)
    checkWarnings(warnings, change, {
      running: world.running?.change,
      readers,
      isRolloutRunning: world.running?.change.namespace === namespace,
    });
  return plan;
}

/** A write of an equal value may be listed or not. */
function checkChanges(
  { fleet }: World,
  { changes }: Prediction,
  { namespace, intent, before, after, changed }: Change,
): void {
  const listed = changes.map(({ key }) => key);
  const layers = fleet.registered
    .flatMap(({ namespaces }) => (namespaces.includes(namespace) ? namespaces : []))
    .flatMap((layer) => (layer === namespace ? [] : [before[layer]]));
  const sidesOf = (key: string): string =>
    shownSides(key, { before: before[namespace], after: after[namespace], listed, layers });
  for (const { key, ...sides } of changes) {
    const isRight = intent.writes.has(key) && canonical([sides.before, sides.after]) === sidesOf(key);
    check(isRight, 'wrongPlan', `it shows ${key} as ${canonical(sides)}, not ${sidesOf(key)}`);
  }
  for (const [key, setting] of changed) {
    const isEqual = canonical(setting?.value) === canonical(before[namespace].get(key)?.value);
    check(isEqual || changes.some((each) => each.key === key), 'wrongPlan', `it lacks the change of ${key}`);
  }
}

function checkVerdicts(world: World, { instances = [], accepted, changes }: Prediction, change: Change): void {
  const { namespace, intent, after } = change;
  const readers = world.fleet.readers.filter(({ namespaces }) => namespaces.includes(namespace));
  const listed = instances.map(nameOf).sort();
  const running = [...new Set(readers.map(({ name }) => name))].sort();
  check(
    listed.join() === running.join() || changes.length === 0,
    'wrongPlan',
    `it lists ${listed.join()}, not ${running.join()}`,
  );
  for (const instance of instances) {
    const [name, verdict] = [nameOf(instance), instance.verdict];
    const asked = readers.filter((each) => each.name === name && readsAny(each, namespace, intent.writes));
    const mustReject = asked.some((each) => isAffected(each, change) && !validates(each, after));
    const mayReject = asked.some((each) => !validates(each, after) || !validates(each, world.seenBy(each, after)));
    const isRight =
      verdict === 'rejected' ? mayReject : !mustReject && (verdict === 'accepted' || verdict === 'unaffected');
    check(isRight, 'wrongPlan', `the verdict of ${name} is ${verdict}`);
  }
  const isRejected = instances.some(({ verdict }) => verdict === 'rejected');
  check(accepted === !isRejected, 'wrongPlan', `accepted is ${accepted}, against its verdicts`);
}

/** The write has the warnings of its plan: all of them, or those that the node knows without asking. */
export function checkPredicted(plan: Prediction, warnings: readonly ConfigWarning[], which: 'all' | 'node'): void {
  const textOf = (list: readonly ConfigWarning[]): string => {
    const known = list.filter(({ code }) => which === 'all' || !OF_INSTANCES.has(code));
    const facts = known.flatMap((warning) => {
      const { code, keys } = warning;
      if (code === 'ROLLOUT_RUNNING') return announcesAbort(warning) ? `${code} and aborted` : code;
      return [code, ...keys.map((key) => `${code} ${key}`)];
    });
    return [...new Set(facts)].sort().join();
  };
  const [predicted, actual] = [textOf(plan.warnings ?? []), textOf(warnings)];
  check(predicted === actual, 'wrongPlan', `the plan warned of [${predicted}], and the write of [${actual}]`);
}
