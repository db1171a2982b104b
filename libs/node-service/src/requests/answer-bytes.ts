import type {
  ClientResult,
  ErrorBody,
  HandEdit,
  InstanceInfo,
  ReaderStatus,
  WireLock,
  WireOperationResult,
  WireQueueEntry,
  WireRecord,
} from '@latchkey/contracts';
import { instanceBytes } from '../wire/wire-instance.js';

const RECORD_OVERHEAD_BYTES = 128;
const PART_BYTES = 8;
const SAMPLED_KEYS = 10_000;

/** The approximate size of a response in its frame; 0 for a kind that is always small. */
export function answerBytes(result: ClientResult): number {
  if (hasOnlyNumbers(result)) return 0;
  if ('record' in result) return recordBytes(result.record);
  if ('previous' in result) return previousBytes(result.previous);
  if ('responses' in result) return sum(result.responses, operationBytes);
  if ('records' in result) return sum(result.records, recordBytes);
  if ('versions' in result) return sum(result.versions, ({ record }) => recordBytes(record));
  if ('holders' in result) return lockBytes(result);
  if ('holds' in result) return sum(result.holds, entryBytes);
  if ('fencingTokens' in result) return 8 * (result.fencingTokens?.length ?? 0);
  if ('names' in result) return keysBytes(result.names);
  if ('locks' in result) return sum(result.locks, lockBytes);
  if ('leases' in result) return sum(result.leases, ({ instance }) => RECORD_OVERHEAD_BYTES + instanceBytes(instance));
  if ('keys' in result) return keysBytes(result.keys);
  if ('changes' in result)
    return (
      sum(result.changes, ({ key, before, after }) => key.length + (before?.length ?? 0) + (after?.length ?? 0)) +
      ownerBytes(result.instances) +
      ('edits' in result ? sum(result.edits, editBytes) : 0)
    );
  if ('files' in result)
    return (
      sum(result.files, (file) => ('error' in file ? 0 : answerBytes(file))) +
      ownerBytes([result.hidden, result.overrides, result.answers])
    );
  if ('objections' in result) return ownerBytes(result.objections);
  if ('instances' in result) return sum(result.instances, listedBytes);
  if ('schemas' in result) return sum(result.schemas, ({ schema }) => schema.length);
  if ('secrets' in result)
    return sum(result.secrets, (secret) => ('value' in secret ? secret.value.length : RECORD_OVERHEAD_BYTES));
  if ('assignments' in result)
    return sum(
      result.assignments,
      ({ changes, otherLayers }) =>
        ownerBytes(otherLayers) + sum(changes, ({ key, value }) => key.length + (value?.length ?? 0)),
    );
  if ('rollouts' in result) return sum(result.rollouts, ownerBytes);
  if ('rollout' in result) return ownerBytes([result.rollout, result.candidate]);
  if ('text' in result) return result.text.length;
  return 0;
}

/** A fast path: the results of most writes hold no text or object, so their fields need not be checked one by one. */
function hasOnlyNumbers(result: Readonly<Record<string, unknown>>): boolean {
  for (const name in result) if (typeof result[name] === 'object' || typeof result[name] === 'string') return false;
  return true;
}

/** The size of an error response. For an election, it includes the leader's value. */
export function refusalBytes({ code, details }: ErrorBody): number {
  if (code !== 'LOCK_HELD' && code !== 'LOCK_WAIT_TIMEOUT') return 0;
  const { holder } = details;
  return typeof holder === 'object' && holder !== null && 'owner' in holder ? ownerBytes(holder.owner) : 0;
}

const recordBytes = (record: WireRecord | null): number =>
  record === null ? 0 : RECORD_OVERHEAD_BYTES + record.key.length + record.value.byteLength;

const lockBytes = ({ holders, queue }: WireLock): number => sum([...holders, ...queue], entryBytes);

const entryBytes = ({ owner, instance }: WireQueueEntry): number =>
  RECORD_OVERHEAD_BYTES + ownerBytes(owner) + instanceBytes(instance);

const listedBytes = (listed: InstanceInfo | ReaderStatus): number =>
  instanceBytes(listed) + ('path' in listed ? ownerBytes([listed.path, listed.namespaces, listed.reason]) : 0);

/**
 * Estimates the keys' size from a sample, because measuring a million keys takes longer than one turn of the event
 * loop.
 */
function keysBytes(keys: readonly string[]): number {
  const stride = Math.ceil(keys.length / SAMPLED_KEYS);
  let byteCount = 0;
  for (let index = 0; index < keys.length; index += stride) byteCount += stride * (keys[index]?.length ?? 0);
  return byteCount;
}

/** The size of an owner. A lock's owner is parsed JSON, whose small parts take more space in memory than in a frame. */
function ownerBytes(owner: unknown): number {
  if (owner instanceof Uint8Array) return owner.byteLength;
  if (typeof owner === 'string') return owner.length;
  if (typeof owner !== 'object' || owner === null) return 0;
  let byteCount = 0;
  if (Array.isArray(owner)) for (const part of owner) byteCount += PART_BYTES + ownerBytes(part);
  else for (const name in owner) byteCount += PART_BYTES + name.length + ownerBytes(Reflect.get(owner, name));
  return byteCount;
}

function previousBytes(previous: WireRecord | readonly WireRecord[] | null | undefined): number {
  if (previous === undefined || previous === null) return 0;
  return 'key' in previous ? recordBytes(previous) : sum(previous, recordBytes);
}

function operationBytes(operation: WireOperationResult): number {
  switch (operation.op) {
    case 'put':
    case 'delete':
      return previousBytes(operation.previous);
    case 'range':
      return sum(operation.records, recordBytes);
    case 'txn':
      return sum(operation.responses, operationBytes);
  }
}

function sum<Element>(elements: readonly Element[], bytesOf: (element: Element) => number): number {
  let byteCount = 0;
  for (const element of elements) byteCount += bytesOf(element);
  return byteCount;
}

const editBytes = ({ key, comment, file, stored, base }: HandEdit<Uint8Array>): number =>
  RECORD_OVERHEAD_BYTES + key.length + comment.length + sum([file, stored, base], (value) => value?.length ?? 0);
