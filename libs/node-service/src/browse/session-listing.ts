import type { BrowsePage, SessionSummary } from '@latchkey/contracts';
import type { LeaseInfo } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import { matcherOf, pageOf, scan, type ListingContext, type PageRequest } from './listing.js';

const MAX_LISTED_KEYS = 5;

/** Leases in the order of their ids. The search covers ids and identities. */
export async function listSessions(
  { reader, clock, viewer }: ListingContext,
  page: PageRequest,
): Promise<BrowsePage<SessionSummary>> {
  const matches = matcherOf(page.search);
  const leases: LeaseInfo[] = [];
  await scan(clock, [...reader.leases()], (lease) => {
    const { leaseId } = lease;
    if (!viewer.maySeeLease(leaseId)) return;
    if (matches(`${leaseId} ${bytesOfText(viewer.identityOf(leaseId) ?? '')}`)) leases.push(lease);
  });
  leases.sort((a, b) => (a.leaseId < b.leaseId ? -1 : 1));
  return pageOf(leases, page, ({ leaseId: id, ttlMs, keys }) => ({
    id,
    identity: viewer.identityOf(id),
    ttlMs,
    keyCount: keys.length,
    keys: keys
      .slice(0, MAX_LISTED_KEYS)
      .filter((key) => viewer.mayKey('read', key))
      .map(textOfBytes),
  }));
}
