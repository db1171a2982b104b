import {
  DEFAULT_ROLLOUT_TIMEOUT_MS,
  type ConfigWarning,
  type InstanceVerdict,
  type ReviewOptions,
} from '@latchkey/contracts';
import { eachInSteps, schedulerOf, sortInSteps, type Steps } from '@latchkey/scheduler';
import {
  ChangedNames,
  CONFIG_PREFIX,
  layerCandidates,
  mayStillRead,
  namesOf,
  type ConfigChangeCommand,
  type LeaseId,
  type Participant,
  type Reader,
  type Rollout,
  type RunningRollout,
} from '@latchkey/state-machine';
import { throwIfDenied } from '../../auth/denials.js';
import { withoutRetry, type Guard } from '../../auth/principal.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { findingWarnings } from '../settings/warning-text.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import type { RunCall } from '../../call/call.js';
import { textOfBytes } from '../../wire/key-text.js';
import { shownReason } from '../readers/shown-reason.js';
import { rolloutCommandOf, startRollout } from './start-rollout.js';

/** Time for the entries that start and end a plan, and for an election. */
export const PLAN_MARGIN_MS = 5_000;
const MAX_UNASKED_INSTANCES = 10_000;

type Answers = { readonly instances: readonly InstanceVerdict[]; readonly findings: readonly ConfigWarning[] };

/** Runs a plan: a check that collects every instance's verdict and stores nothing. @throws WireError */
export async function askInstances(
  parts: ConfigParts,
  change: ConfigChangeCommand,
  { timeoutMs = DEFAULT_ROLLOUT_TIMEOUT_MS }: ReviewOptions,
  { origin, guard }: RunCall,
): Promise<Answers> {
  const command = rolloutCommandOf({ ...change, lock: null, basis: null }, { stages: [], timeoutMs }, { isPlan: true });
  const start = async (): Promise<number> => (await startRollout(parts, command, withoutRetry(origin)))?.rolloutId ?? 0;
  const prefix = change.prefix.slice(0, change.prefix.indexOf('/', CONFIG_PREFIX.length) + 1);
  const readers = [...parts.reader.readers.inNamespace(prefix)];
  let plan: RunningRollout | null = null;
  // A wait holds little memory, and must not keep imports from running.
  parts.running.count -= 1;
  try {
    // Even a plan without writes is proposed: an older cluster must refuse it.
    if (change.writes.length === 0) await start();
    else plan = await parts.plans.run(start, timeoutMs + PLAN_MARGIN_MS);
  } finally {
    parts.running.count += 1;
  }
  throwIfDenied(guard.denial());
  const instances = await schedulerOf(parts.clock).run(verdicts(parts, prefix, plan, guard.may));
  if (plan === null) return { instances, findings: [] };
  const findings = await schedulerOf(parts.clock).run(withEvidence(parts, plan, readers));
  return { instances, findings: findingWarnings({ ...plan.rollout, findings }) };
}

/**
 * The state machine calls a key unused if no reader that is left at the end keeps it. But an instance that has gone meanwhile,
 * or whose list of unused keys was cut, has not said that it drops the key.
 * @param readers those at the start of the plan
 */
function* withEvidence(
  { reader, clock }: ConfigParts,
  { rollout: { findings }, participants, candidate }: RunningRollout,
  readers: readonly Reader[],
): Steps<Rollout['findings']> {
  if (findings === null) return null;
  let { unused, hasNoEffect } = findings;
  for (const each of readers) {
    yield;
    const own = participants.get(each.leaseId)?.findings ?? null;
    const isGone = (reader.readers.get(each.leaseId, each.readerId) ?? null) === null;
    if (!(isGone || own?.isCut === true) || !mayStillRead(reader.auth, each, clock.wallTimeMs())) continue;
    const isDropped = (path: string): boolean => own?.unused.some((key) => `${path}/`.startsWith(`${key}/`)) === true;
    unused = unused.filter((path) => isDropped(path) || !new ChangedNames([path]).touches(each));
    if (own === null && namesOf(candidate).touches(each)) hasNoEffect = false;
  }
  return { ...findings, unused, hasNoEffect };
}

export function* verdicts(
  { reader, clock }: ConfigParts,
  prefix: string,
  plan: RunningRollout | null,
  may: Guard['may'],
): Steps<readonly InstanceVerdict[]> {
  const unasked = new Set<LeaseId>();
  for (const [layer, candidate] of layerCandidates(prefix, plan?.candidate ?? new Map()))
    yield* eachInSteps(reader.readers.inNamespace(layer), (each) => {
      const isConcerned = plan?.participants.has(each.leaseId) === true || namesOf(candidate).touches(each);
      if (!isConcerned && mayStillRead(reader.auth, each, clock.wallTimeMs())) unasked.add(each.leaseId);
    });
  const list: InstanceVerdict[] = [];
  const add = (leaseId: LeaseId, participant?: Participant): void => {
    const { name = '', host = '', pid = 0 } = lastInstanceOf(reader, leaseId) ?? {};
    const { rejection = null, findings = null } = participant ?? {};
    list.push({
      name,
      host,
      pid,
      lease: leaseId,
      verdict: participant === undefined ? 'unaffected' : verdictOf(participant),
      reason: rejection && shownReason(reader, { ...rejection, leaseId }, may),
      unused: findings?.unused.map(textOfBytes) ?? [],
      masked: findings?.masked.map(textOfBytes) ?? [],
      defaulted: findings?.defaulted.map(textOfBytes) ?? [],
    });
  };
  yield* eachInSteps(plan?.participants ?? [], (entry) => add(...entry));
  yield* eachInSteps([...unasked].slice(0, MAX_UNASKED_INSTANCES), (leaseId) => add(leaseId));
  return yield* sortInSteps(list, (one, other) =>
    (one.name === other.name ? one.lease < other.lease : one.name < other.name) ? -1 : 1,
  );
}

function verdictOf({ state, rejection, findings, isAffected }: Participant): InstanceVerdict['verdict'] {
  if (state === 'asked') return 'silent';
  if (rejection !== null) return 'rejected';
  if (findings === null) return 'validated';
  return isAffected ? 'accepted' : 'unaffected';
}
