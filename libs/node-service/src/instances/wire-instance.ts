import type { InstanceInfo } from '@latchkey/contracts';
import type { LeaseId, StateReader, StoredInstance } from '@latchkey/state-machine';
import { textOfBytes } from '../wire/key-text.js';

/** A listing may name one instance in thousands of entries. */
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
