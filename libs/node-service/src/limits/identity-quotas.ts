import { CRON_RECORDS, type ErrorBody, type WireRange } from '@latchkey/contracts';
import { maxReportUnits, unitsOfReport, type Command, type StateReader } from '@latchkey/state-machine';
import type { AccessControl } from '../auth/access-control.js';
import type { Principal } from '../auth/principal.js';
import { bytesOfText } from '../wire/key-text.js';
import {
  DEFAULT_IDENTITY_LIMITS,
  holdLimitReached,
  limitReached,
  type IdentityLimitOptions,
} from '../options/limit-options.js';

/** Timed holds leave the rest of an identity's leases to sessions, without which no process could release one. */
const HOLDS_SHARE = 0.9;

/** What a command adds to a replicated count of its identity. */
type Claim = {
  readonly limit: 'leases' | 'reports';
  readonly size: number;
  readonly used: number;
  readonly max: number;
};

/** Limits the leases, reports and watches of each identity. */
export class IdentityQuotas {
  private readonly watchCounts = new Map<string, number>();
  /** What this node has proposed, which the replicated counts do not include yet. */
  private readonly claims = new Map<Command, { readonly account: string; readonly size: number }>();
  private readonly claimed = new Map<string, number>();

  constructor(
    private readonly access: Pick<AccessControl, 'identityOf' | 'leaseCountOf'>,
    private readonly reader: Pick<StateReader, 'lease' | 'readers' | 'quotaBytes'>,
    private readonly limits: IdentityLimitOptions,
  ) {}

  /** Refuses a lease grant, a timed lock or a report, or holds room for it until `settle`. Other commands pass, and so does a retry. */
  reserve(principal: Principal, command: Command): ErrorBody | null {
    if (command.type !== 'leaseGrant' && command.type !== 'readerReport' && command.type !== 'timedEnter') return null;
    const identity = this.access.identityOf(principal);
    if (identity === null) return null;
    const { limit, size, used, max } = this.claimOf(identity, command);
    if (size <= 0) return null;
    const account = `${limit} ${identity}`;
    if (used + (this.claimed.get(account) ?? 0) + size > max)
      return command.type === 'timedEnter' ? holdLimitReached(identity, max) : limitReached(identity, limit, max);
    this.claims.set(command, { account, size });
    add(this.claimed, account, size);
    return null;
  }

  settle(writes: readonly { readonly command: Command }[]): void {
    if (this.claims.size === 0) return;
    for (const { command } of writes) {
      const claim = this.claims.get(command);
      if (claim !== undefined) add(this.claimed, claim.account, -claim.size);
      this.claims.delete(command);
    }
  }

  private claimOf(
    identity: string,
    command: Extract<Command, { type: 'leaseGrant' | 'readerReport' | 'timedEnter' }>,
  ): Claim {
    const { reader, access } = this;
    const { leases, reports = DEFAULT_IDENTITY_LIMITS.reports } = this.limits;
    if (command.type === 'leaseGrant') {
      const size = Number(reader.lease(command.leaseId) === null);
      return { limit: 'leases', size, used: access.leaseCountOf(identity), max: leases || Infinity };
    }
    if (command.type === 'timedEnter') {
      const size = Number(reader.lease(command.holdId) === null);
      const max = leases === 0 ? Infinity : Math.floor(leases * HOLDS_SHARE);
      return { limit: 'leases', size, used: access.leaseCountOf(identity), max };
    }
    const known = reader.readers.get(command.leaseId, command.readerId);
    return {
      limit: 'reports',
      size: (command.report === null ? 0 : unitsOfReport(command.report)) - (known ? unitsOfReport(known) : 0),
      used: reader.readers.unitsOf(bytesOfText(identity)),
      max: Math.min(reports || Infinity, maxReportUnits(reader.quotaBytes)),
    };
  }

  /** Null if there is room for one more watch. */
  watchRefusal(principal: Principal, range: WireRange): ErrorBody | null {
    const max = this.limits.watches;
    const identity = this.access.identityOf(principal);
    if (identity === null || max === 0 || (this.watchCounts.get(watchAccountOf(identity, range)) ?? 0) < max)
      return null;
    return limitReached(identity, 'watches', max);
  }

  /** Counts a watch until the returned function is called. */
  countWatch(principal: Principal, range: WireRange): (() => void) | undefined {
    const identity = this.access.identityOf(principal);
    if (identity === null) return undefined;
    const account = watchAccountOf(identity, range);
    add(this.watchCounts, account, 1);
    return () => add(this.watchCounts, account, -1);
  }
}

/** The SDK watches the records of its cron jobs unasked. They have a count of their own, and so take no watch from the application. */
function watchAccountOf(identity: string, range: WireRange): string {
  const bounds = 'key' in range ? [range.key] : 'prefix' in range ? [range.prefix] : [range.from, range.to];
  return `${bounds.every((bound) => bound?.startsWith(CRON_RECORDS)) ? 'jobs' : 'keys'} ${identity}`;
}

function add(counts: Map<string, number>, identity: string, change: number): void {
  const count = (counts.get(identity) ?? 0) + change;
  if (count === 0) counts.delete(identity);
  else counts.set(identity, count);
}
