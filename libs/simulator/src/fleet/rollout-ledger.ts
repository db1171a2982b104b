import type { RolloutAbortCause } from '@latchkey/contracts';
import { isCanary, type LeaseId, type Rollout, type StateReader } from '@latchkey/state-machine';
import type { Proposal } from './proposal.js';

/** `leaderChange`: a roll-out that was running when a new term began. `survivedLeaderChange`: and then was promoted. */
export type RolloutCounts = Partial<
  Record<RolloutAbortCause | 'promoted' | 'leaderChange' | 'survivedLeaderChange' | 'replacedCanary', number>
>;

/** What the committed log says of one roll-out. */
export type LedgerEntry = {
  readonly proposal: Proposal;
  readonly startedAtMs: number;
  readonly startTerm: number;
  readonly startInstanceCount: number;
  /** Every session that has been a canary, with the stage in which it became one. */
  readonly canaries: Map<LeaseId, number>;
  rollout: Rollout;
  /** Of the key space after the entry that ended it. Null while it runs. */
  endRevision: number | null;
};

/** One committed entry, as far as roll-outs are concerned. */
export type RolloutFact = {
  readonly term: number;
  readonly nowMs: number;
  /** Those that were running before the entry, or that it started. */
  readonly entries: readonly LedgerEntry[];
};

/** Remembers all roll-outs of a run and their canaries, which the cluster forgets. */
export class RolloutLedger {
  readonly counts: RolloutCounts = {};
  /** By token. */
  readonly proposals = new Map<string, Proposal>();
  private readonly byId = new Map<number, LedgerEntry>();
  private readonly byToken = new Map<string, LedgerEntry>();

  withId(id: number): LedgerEntry | undefined {
    return this.byId.get(id);
  }

  withToken(token: string): LedgerEntry | undefined {
    return this.byToken.get(token);
  }

  get running(): readonly LedgerEntry[] {
    return [...this.byId.values()].filter(({ endRevision }) => endRevision === null);
  }

  /** The proposals that have a value among these, and are not stored. */
  candidatesIn(values: object): readonly Proposal[] {
    return Object.values(values)
      .flatMap((token: string) => this.proposals.get(token) ?? [])
      .filter(({ token }) => this.withToken(token)?.rollout.phase !== 'promoted');
  }

  /** @param reader the state after an entry that no node had applied before */
  committed({ rollouts, revision }: StateReader, term: number, nowMs: number): RolloutFact {
    const entries: LedgerEntry[] = [];
    for (const rollout of rollouts.all.values()) {
      const entry = this.byId.get(rollout.id) ?? this.add(rollout, term, nowMs);
      if (entry?.endRevision !== null) continue;
      entries.push(entry);
      if (rollout.closedCount > entry.rollout.closedCount && rollout.step > entry.rollout.step)
        this.count('replacedCanary');
      entry.rollout = rollout;
      const running = rollouts.running.get(rollout.prefix);
      if (running?.rollout.id !== rollout.id) this.end(entry, revision, term);
      else
        for (const [leaseId, participant] of running.participants)
          if (isCanary(participant) && !entry.canaries.has(leaseId)) entry.canaries.set(leaseId, rollout.stage);
    }
    return { term, nowMs, entries };
  }

  private add(rollout: Rollout, startTerm: number, startedAtMs: number): LedgerEntry | null {
    const proposal = this.proposals.get(rollout.comment);
    if (proposal === undefined) return null;
    const start = { startedAtMs, startTerm, startInstanceCount: rollout.instanceCount };
    const entry = { ...start, proposal, rollout, canaries: new Map(), endRevision: null };
    this.byId.set(rollout.id, entry);
    this.byToken.set(proposal.token, entry);
    return entry;
  }

  private end(entry: LedgerEntry, revision: number, term: number): void {
    const { abort } = entry.rollout;
    entry.endRevision = revision;
    this.count(abort?.cause ?? 'promoted');
    if (term > entry.startTerm) this.count('leaderChange');
    if (term > entry.startTerm && abort === null) this.count('survivedLeaderChange');
  }

  private count(what: keyof RolloutCounts): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }
}
