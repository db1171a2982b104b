import type { LedgerEntry } from '../fleet/rollout-ledger.js';
import type { Report } from './invariant.js';

/** The cluster's signal and the instance's reads take a few round trips, perhaps after a reconnection. */
const ALLOWED_CHECKS = 10;

/**
 * After an abort, every connected instance returns to the stored settings, and so does one that has lost its session.
 * An instance counts as connected while its own linearizable reads succeed promptly, so this holds in the midst of
 * faults too.
 */
export class CanaryReturn {
  /** By instance and roll-out: the consecutive checks at which the instance could have reverted, but had not. */
  private readonly checkCounts = new Map<string, Map<LedgerEntry, number>>();

  constructor(private readonly report: Report) {}

  /** @param ended the finished roll-outs that the instance still uses; empty if it cannot know that they have ended */
  checked(instance: string, ended: readonly LedgerEntry[]): void {
    const before = this.checkCounts.get(instance);
    const checkCounts = new Map(ended.map((entry) => [entry, (before?.get(entry) ?? 0) + 1]));
    this.checkCounts.set(instance, checkCounts);
    for (const [{ proposal, rollout }, count] of checkCounts)
      if (count > ALLOWED_CHECKS)
        this.report(`${instance} still uses the candidate ${proposal.token}, which was ${rollout.phase}`);
  }
}
