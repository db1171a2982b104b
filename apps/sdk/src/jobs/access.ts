import { jobResources, type JobKind, type WireQueueSpace } from '@latchkey/contracts';
import type { ClientCore } from '../client-core.js';
import { CORES } from '../client-internals.js';
import { hasCode } from '../errors/latchkey-error.js';
import { compare } from '../kv/comparison.js';
import { operation } from '../kv/operation.js';
import { Transaction } from '../kv/transaction.js';
import { addGrantCommands, type NeededGrant } from './grant-commands.js';

/** Rejects as an acquire or a campaign would for its name or a missing grant. Takes nothing, because the lease does not exist. */
export async function checkQueueAccess(core: ClientCore, space: WireQueueSpace, name: string): Promise<void> {
  try {
    await core.requests.call({ op: 'acquire', space, name, lease: core.platform.newLeaseId(), waitMs: 0 });
  } catch (error) {
    if (!hasCode(error, 'LEASE_NOT_FOUND')) throw error;
  }
}

/** Rejects unless the job's lock may be taken, and its main key read and written. A refusal names the command that allows it. */
export async function checkJobAccess(core: ClientCore, kind: JobKind, name: string): Promise<void> {
  try {
    const { lock, key } = jobResources(kind, name);
    await checkQueueAccess(core, 'locks', lock);
    await checkKeyAccess(core, key);
  } catch (error) {
    if (hasCode(error, 'PERMISSION_DENIED')) addGrantCommands(error, [{ kind, name }]);
    throw error;
  }
}

/** Rethrows an error. A refusal gets the commands for all of the needed grants that the client lacks. */
export async function rethrowWithMissingGrants(
  error: unknown,
  client: object,
  needed: () => readonly NeededGrant[],
): Promise<never> {
  const core = CORES.get(client);
  if (core === undefined || !hasCode(error, 'PERMISSION_DENIED')) throw error;
  addGrantCommands(error, await missingGrants(core, needed()));
  throw error;
}

async function missingGrants(core: ClientCore, needed: readonly NeededGrant[]): Promise<readonly NeededGrant[]> {
  const checks = await Promise.allSettled(needed.map((grant) => checkGrant(core, grant)));
  return needed.filter(
    (_, index) => checks[index]?.status === 'rejected' && hasCode(checks[index].reason, 'PERMISSION_DENIED'),
  );
}

async function checkGrant(core: ClientCore, { kind, name }: NeededGrant): Promise<unknown> {
  if (kind === 'lock election') return checkQueueAccess(core, 'elections', name);
  if (kind === 'lock lock') return checkQueueAccess(core, 'locks', name.replace(/\*$/, 'any'));
  if (kind === 'reveal config') return core.requests.call({ op: 'configReveal', namespace: name, secrets: [] });
  if (kind === 'read config')
    return new Transaction(core.requests).if(compare(`config/${name}/any`).version.lessThan(0)).commit();
  await checkJobAccess(core, kind, name);
  const { records } = jobResources(kind, name);
  return records && checkKeyAccess(core, records);
}

/** Rejects unless the key may be read and written. Writes nothing, because the comparison never holds. */
export function checkKeyAccess(core: ClientCore, key: string): Promise<unknown> {
  return new Transaction(core.requests).if(compare(key).version.lessThan(0)).then(operation.put(key, '')).commit();
}
