import type { InstanceInfo } from '@latchkey/contracts';
import { compareText } from '@latchkey/scheduler';
import type { LeaseId, StateReader, StoredInstance } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from './key-text.js';

export const MAX_LISTED_INSTANCE_BYTES = 4 * 1024 * 1024;
const INSTANCE_OVERHEAD_BYTES = 64;

/** Caches conversions, because a listing may name one instance in thousands of entries. */
const converted = new WeakMap<StoredInstance, InstanceInfo>();

export function wireInstance(stored: StoredInstance): InstanceInfo {
  const instance = converted.get(stored) ?? {
    name: textOfBytes(stored.name),
    host: textOfBytes(stored.host),
    pid: stored.pid,
    version: textOfBytes(stored.version),
    labels: Object.fromEntries(stored.labels.map(([name, value]) => [name, textOfBytes(value)])),
  };
  converted.set(stored, instance);
  return instance;
}

/** Null if the lease has ended or its client has not registered. */
export function instanceOf(reader: Pick<StateReader, 'instances'>, leaseId: LeaseId): InstanceInfo | null {
  const stored = reader.instances.get(leaseId);
  return stored === null ? null : wireInstance(stored);
}

/** Like `instanceOf`, but also for a session that has ended recently, whose instance has no labels. */
export function lastInstanceOf(reader: Pick<StateReader, 'instances'>, leaseId: LeaseId): InstanceInfo | null {
  const stored = reader.instances.lastKnown(leaseId);
  return stored === null ? null : wireInstance(stored);
}

export function storedInstance({ name, host, pid, version, labels }: InstanceInfo): StoredInstance {
  const pairs = Object.entries(labels).map(([label, value]) => [label, bytesOfText(value)] as const);
  return {
    name: bytesOfText(name),
    host: bytesOfText(host),
    pid,
    version: bytesOfText(version),
    labels: pairs.sort(([one], [other]) => compareText(one, other)),
  };
}

/** What an instance adds to a response, roughly. */
export function instanceBytes(instance: InstanceInfo | null | undefined): number {
  if (instance === null || instance === undefined) return 0;
  let byteCount = INSTANCE_OVERHEAD_BYTES + instance.name.length + instance.host.length + instance.version.length;
  for (const name in instance.labels) byteCount += name.length + (instance.labels[name]?.length ?? 0);
  return byteCount;
}

export type InstanceField = (leaseId: LeaseId) => { readonly instance?: InstanceInfo | null };

/**
 * Gives the field `instance` for the entries of one response, and leaves it out once they have used their share. Instances
 * therefore never shorten a listing, nor make it too large to send.
 */
export function instanceFields(reader: Pick<StateReader, 'instances'>): InstanceField {
  let room = MAX_LISTED_INSTANCE_BYTES;
  return (leaseId) => {
    if (room < 0) return {};
    const instance = lastInstanceOf(reader, leaseId);
    room -= instanceBytes(instance);
    return { instance };
  };
}
