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
import { ABORT_CAUSES, ROLLOUT_PHASES, type Rollout, type RolloutAbort, type RolloutPlan } from './rollout.js';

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
