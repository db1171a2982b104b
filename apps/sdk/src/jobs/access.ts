import type { WireQueueSpace } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import { hasCode } from '../errors/latchkey-error.js';
import { compare } from '../kv/comparison.js';
import { operation } from '../kv/operation.js';
import { Transaction } from '../kv/transaction.js';

/** Rejects as an acquire or a campaign would for its name or a missing grant. Takes nothing, because the lease does not exist. */
export async function checkQueueAccess(core: ClientCore, space: WireQueueSpace, name: string): Promise<void> {
  try {
    await core.requests.call({ op: 'acquire', space, name, lease: core.platform.newLeaseId(), waitMs: 0 });
  } catch (error) {
    if (!hasCode(error, 'LEASE_NOT_FOUND')) throw error;
  }
}

/** Rejects unless the lock may be taken, and the keys that begin with `key` may be read and written. */
export async function checkJobAccess(core: ClientCore, { lock, key }: Record<'lock' | 'key', string>): Promise<void> {
  await checkQueueAccess(core, 'locks', lock);
  // Writes nothing, because the comparison never holds.
  await new Transaction(core.requests).if(compare(key).version.lessThan(0)).then(operation.put(key, '')).commit();
}
