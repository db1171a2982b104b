// With two values of `count`, one key would belong to two partitions, and so be under two locks.
import type { PartitionKeys, WireComparison, WireOperation } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { jsonOf, putJson } from '../jobs/records.js';
import { compare } from '../kv/comparison.js';
import type { RequestPort } from '../requests/request-port.js';

type Admission = { readonly conditions: readonly WireComparison[]; readonly writes: readonly WireOperation[] };

/**
 * Returns what a transaction needs in order to add a member with this count. A group without members and checkpoints
 * takes a new count.
 * @throws InvalidArgumentError if the group has another count
 */
export async function admit(requests: RequestPort, keys: PartitionKeys, count: number | null): Promise<Admission> {
  const { record } = await requests.call({ op: 'get', key: keys.count });
  const stored = jsonOf<number>(record);
  const conditions = [compare(keys.count).modRevision.equals(record?.modRevision ?? 0)];
  if (record !== null && stored === count) return { conditions, writes: [] };
  for (const prefix of record === null ? [] : [keys.members, keys.state]) {
    const found = await requests.call({ op: 'range', range: { prefix }, limit: 1, keysOnly: true });
    if (found.count > 0) throw countMismatch(keys, { stored, count });
    conditions.push(compare({ prefix }).version.equals(0));
  }
  return { conditions, writes: [putJson(keys.count, count)] };
}

export function countMismatch(
  { group }: PartitionKeys,
  { stored, count }: Record<'stored' | 'count', number | null>,
): InvalidArgumentError {
  const describe = (value: number | null): string => (value === null ? 'names' : `count ${value}`);
  return new InvalidArgumentError(
    `the partition group ${group} uses ${describe(stored)}, but this replica gives ${describe(count)}. To change it, stop all members and run "latchkey partitions ${group} --reset", which deletes the checkpoints`,
    { details: { field: 'count' } },
  );
}
