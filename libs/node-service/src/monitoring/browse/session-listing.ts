import type { BrowsePage, SessionSummary } from '@latchkey/contracts';
import { compareText } from '@latchkey/scheduler';
import type { LeaseId, StoredInstance } from '@latchkey/state-machine';
import { instanceOf } from '../../wire/wire-instance.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { matcherOf, pageOf, scan, sorted, type ListingContext, type PageRequest } from './listing.js';

const MAX_LISTED_KEYS = 5;

/** Leases, except those of timed holds, in the order of their ids. The search covers ids, identities, and the names, hosts, pids and labels of instances. */
export async function listSessions(
  { reader, clock, viewer }: ListingContext,
  page: PageRequest,
): Promise<BrowsePage<SessionSummary>> {
  const matches = matcherOf(page.search);
  const ids: LeaseId[] = [];
  await scan(clock, reader.leases(), ({ leaseId, isHold }) => {
    if (isHold === true || !viewer.maySeeLease(leaseId)) return;
    const identity = bytesOfText(viewer.identityOf(leaseId) ?? '');
    if (page.search === '' || matches(`${leaseId} ${identity} ${searchText(reader.instances.get(leaseId))}`))
      ids.push(leaseId);
  });
  return pageOf(clock, await sorted(clock, ids, compareText), page, (id) => {
    const [lease, keys] = [reader.lease(id), reader.leaseKeys(id)];
    if (lease === null || keys === null) return null;
    return {
      id,
      instance: instanceOf(reader, id),
      identity: viewer.identityOf(id),
      ttlMs: lease.ttlMs,
      keyCount: 'size' in keys ? keys.size : keys.length,
      keys: firstKeys(keys)
        .filter((key) => viewer.mayKey('read', key))
        .map(textOfBytes),
    };
  });
}

const searchText = (instance: StoredInstance | null): string =>
  instance === null
    ? ''
    : `${instance.name}@${instance.host}, pid ${instance.pid} ${instance.labels.map((pair) => pair.join('=')).join(' ')}`;

/** The first few keys in order, found without sorting them all, because a lease may have a million. */
function firstKeys(keys: Iterable<string>): readonly string[] {
  const first: string[] = [];
  for (const key of keys) {
    let index = first.length;
    for (; index > 0 && key < (first[index - 1] ?? ''); index -= 1)
      if (index < MAX_LISTED_KEYS) first[index] = first[index - 1] ?? '';
    if (index < MAX_LISTED_KEYS) first[index] = key;
  }
  return first;
}
