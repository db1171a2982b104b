import type { ErrorBody } from '@latchkey/contracts';
import type { Command, StateReader } from '@latchkey/state-machine';
import type { AccessControl } from '../auth/access-control.js';
import type { Principal } from '../auth/principal.js';
import { limitReached, type IdentityLimitOptions } from './limit-options.js';

/** Limits the leases and watches of each identity. */
export class IdentityQuotas {
  private readonly watchCounts = new Map<string, number>();
  /** Grants that this node has proposed, which the replicated count does not include yet. */
  private readonly grants = new Map<Command, string>();
  private readonly grantCounts = new Map<string, number>();

  constructor(
    private readonly access: Pick<AccessControl, 'identityOf' | 'leaseCountOf'>,
    private readonly reader: Pick<StateReader, 'lease'>,
    private readonly limits: IdentityLimitOptions,
  ) {}

  /** Refuses a lease grant, or holds room for it until `settle`. Other commands pass, and so does the retry of an applied grant. */
  reserve(principal: Principal, command: Command): ErrorBody | null {
    if (command.type !== 'leaseGrant') return null;
    const max = this.limits.leases;
    const identity = this.access.identityOf(principal);
    if (identity === null || max === 0 || this.reader.lease(command.leaseId) !== null) return null;
    if (this.access.leaseCountOf(identity) + (this.grantCounts.get(identity) ?? 0) >= max)
      return limitReached(identity, 'leases', max);
    this.grants.set(command, identity);
    add(this.grantCounts, identity, 1);
    return null;
  }

  settle(writes: readonly { readonly command: Command }[]): void {
    if (this.grants.size === 0) return;
    for (const { command } of writes) {
      const identity = this.grants.get(command);
      if (identity !== undefined) add(this.grantCounts, identity, -1);
      this.grants.delete(command);
    }
  }

  /** Null if there is room for one more watch. */
  watchRefusal(principal: Principal): ErrorBody | null {
    const max = this.limits.watches;
    const identity = this.access.identityOf(principal);
    if (identity === null || max === 0 || (this.watchCounts.get(identity) ?? 0) < max) return null;
    return limitReached(identity, 'watches', max);
  }

  /** Counts a watch until the returned function is called. */
  countWatch(principal: Principal): (() => void) | undefined {
    const identity = this.access.identityOf(principal);
    if (identity === null) return undefined;
    add(this.watchCounts, identity, 1);
    return () => add(this.watchCounts, identity, -1);
  }
}

function add(counts: Map<string, number>, identity: string, change: number): void {
  const count = (counts.get(identity) ?? 0) + change;
  if (count === 0) counts.delete(identity);
  else counts.set(identity, count);
}
