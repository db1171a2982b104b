import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import {
  decodeChoice,
  decodeFlag,
  decodeList,
  decodeNames,
  encodeNames,
  encodePresence,
  NAME_LENGTH,
  TEXT_LENGTH,
} from '../codec/fields.js';
import { decodeHeldLock, encodeHeldLock } from '../config/change-codec.js';
import { decodeAudience, encodeAudience } from './audience.js';
import {
  ABORT_CAUSES,
  NO_EXTRAS,
  ROLLOUT_PHASES,
  type Findings,
  type Rollout,
  type RolloutAbort,
  type RolloutExtras,
  type RolloutPlan,
} from './rollout.js';
import { PENDING_CLAIMS } from '../sync/claims.js';

export function encodePlan(sink: ByteSink, { stages, bakeMs, timeoutMs, labels }: RolloutPlan): void {
  sink.varint(stages.length);
  for (const { size, isPercentage } of stages) {
    sink.varint(size);
    sink.byte(Number(isPercentage));
  }
  sink.varint(bakeMs);
  sink.varint(timeoutMs);
  sink.varint(labels.length);
  for (const text of labels.flat()) sink.text(text);
}

export const decodePlan = (source: ByteSource): RolloutPlan => ({
  stages: decodeList(source, () => ({ size: source.varint(), isPercentage: decodeFlag(source) })),
  bakeMs: source.varint(),
  timeoutMs: source.varint(),
  labels: decodeList(source, () => [source.text(NAME_LENGTH), source.text(NAME_LENGTH)] as const),
});

export function encodeRollout(sink: ByteSink, rollout: Rollout): void {
  const { id, keyCount, startRevision, startedAtMs, phaseSinceMs, step, stage, closedCount } = rollout;
  const { instanceCount, acceptedCount, canaryCount, appliedCount, revision, abort, endedBy } = rollout;
  for (const number of [id, keyCount, startRevision, startedAtMs, phaseSinceMs, step, stage, closedCount])
    sink.varint(number);
  for (const count of [instanceCount, acceptedCount, canaryCount, appliedCount]) sink.varint(count);
  for (const text of [rollout.prefix, rollout.author, rollout.comment]) sink.text(text);
  encodePlan(sink, rollout.plan);
  encodeHeldLock(sink, rollout.lock);
  encodeNames(sink, rollout.keys);
  sink.byte(ROLLOUT_PHASES.indexOf(rollout.phase));
  if (encodePresence(sink, revision)) sink.varint(revision);
  if (encodePresence(sink, abort)) encodeAbort(sink, abort);
  if (encodePresence(sink, endedBy)) sink.text(endedBy);
  encodeExtras(sink, rollout);
}

export const decodeRollout = (source: ByteSource): Rollout => ({
  id: source.varint(),
  keyCount: source.varint(),
  startRevision: source.varint(),
  startedAtMs: source.varint(),
  phaseSinceMs: source.varint(),
  step: source.varint(),
  stage: source.varint(),
  closedCount: source.varint(),
  instanceCount: source.varint(),
  acceptedCount: source.varint(),
  canaryCount: source.varint(),
  appliedCount: source.varint(),
  prefix: source.text(NAME_LENGTH),
  author: source.text(TEXT_LENGTH),
  comment: source.text(TEXT_LENGTH),
  plan: decodePlan(source),
  lock: decodeHeldLock(source),
  keys: decodeNames(source),
  phase: decodeChoice(source, ROLLOUT_PHASES),
  revision: decodeFlag(source) ? source.varint() : null,
  abort: decodeFlag(source) ? decodeAbort(source) : null,
  endedBy: decodeFlag(source) ? source.text(TEXT_LENGTH) : null,
  ...(source.remaining === 0 ? NO_EXTRAS : decodeExtras(source)),
});

export function encodeFindings(sink: ByteSink, { unused, defaulted, masked, isCut }: Findings): void {
  for (const paths of [unused, defaulted, masked]) encodeNames(sink, paths);
  sink.byte(Number(isCut));
}

export const decodeFindings = (source: ByteSource): Findings => ({
  unused: decodeNames(source),
  defaulted: decodeNames(source),
  masked: decodeNames(source),
  isCut: decodeFlag(source),
});

function encodeExtras(sink: ByteSink, extras: RolloutExtras): void {
  const { isPlan, isStrict, isAuthenticated, joinCount, renewedCount, relapseCount } = extras;
  const { vacancies, findings, tried, audience, sync } = extras;
  const numbers = [isPlan, isStrict, isAuthenticated, joinCount, renewedCount, relapseCount].map(Number);
  if (![...numbers, vacancies.length, findings, tried.length, audience, sync].some(Boolean)) return;
  for (const number of [...numbers, vacancies.length]) sink.varint(number);
  for (const { identity, count, leaseId } of vacancies) {
    sink.text(identity);
    sink.varint(count);
    sink.leaseId(leaseId);
  }
  if (encodePresence(sink, findings)) {
    encodeFindings(sink, findings);
    sink.byte(Number(findings.hasNoEffect));
  }
  sink.varint(tried.length);
  for (const { name, before, after } of tried) {
    sink.text(name);
    for (const value of [before, after]) if (encodePresence(sink, value)) sink.bytes(value);
  }
  encodeAudience(sink, audience);
  if (sync !== null) PENDING_CLAIMS.encode(sink, sync);
}

/** Copies the value, because the row may be a view that keeps a whole page in memory. */
export const decodeValue = (source: ByteSource): Uint8Array | null =>
  decodeFlag(source) ? new Uint8Array(source.bytes()) : null;

const decodeExtras = (source: ByteSource): RolloutExtras => ({
  isPlan: decodeFlag(source),
  isStrict: decodeFlag(source),
  isAuthenticated: decodeFlag(source),
  joinCount: source.varint(),
  renewedCount: source.varint(),
  relapseCount: source.varint(),
  vacancies: decodeList(source, () => ({
    identity: source.text(TEXT_LENGTH),
    count: source.varint(),
    leaseId: source.leaseId(),
  })),
  findings: decodeFlag(source) ? { ...decodeFindings(source), hasNoEffect: decodeFlag(source) } : null,
  tried: decodeList(source, () => ({
    name: source.text(NAME_LENGTH),
    before: decodeValue(source),
    after: decodeValue(source),
  })),
  audience: decodeAudience(source),
  sync: source.remaining === 0 ? null : PENDING_CLAIMS.decode(source),
});

function encodeAbort(sink: ByteSink, { cause, detail, instance }: RolloutAbort): void {
  sink.byte(ABORT_CAUSES.indexOf(cause));
  sink.text(detail);
  if (!encodePresence(sink, instance)) return;
  sink.leaseId(instance.leaseId);
  sink.text(instance.name);
  sink.text(instance.host);
  sink.varint(instance.pid);
}

const decodeAbort = (source: ByteSource): RolloutAbort => ({
  cause: decodeChoice(source, ABORT_CAUSES),
  detail: source.text(TEXT_LENGTH),
  instance: decodeFlag(source)
    ? {
        leaseId: source.leaseId(),
        name: source.text(TEXT_LENGTH),
        host: source.text(TEXT_LENGTH),
        pid: source.varint(),
      }
    : null,
});
