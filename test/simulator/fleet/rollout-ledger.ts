import type { RolloutAbortCause } from '@latchkey/contracts';
import { isCanary, type LeaseId, type Rollout, type StateReader } from '@latchkey/state-machine';
import type { Proposal } from './proposal.js';

/** `leaderChange`: a roll-out that was running when a new term began. `survivedLeaderChange`: and then was promoted. */
type Turn = 'leaderChange' | 'survivedLeaderChange' | 'replacedCanary' | 'renewedCanary' | 'extraStage';
export type RolloutCounts = Partial<
  Record<RolloutAbortCause | Turn | 'promoted' | 'planAccepted' | 'planRejected', number>
>;

/** What the committed log says of one roll-out. */
export type LedgerEntry = {
  readonly proposal: Proposal;
  readonly startTerm: number;
  maxInstanceCount: number;
  /** The number of stages added after the planned ones, for identities that had no canary. */
  extraStageCount: number;
  /** Every session that has been a canary, with the stage in which it became one. */
  readonly canaries: Map<LeaseId, number>;
  rollout: Rollout;
  /** The store's revision after the entry that ended the roll-out. Null while it runs. */
  endRevision: number | null;
};

/** One committed entry, as far as roll-outs are concerned. */
export type RolloutFact = {
  readonly term: number;
  readonly nowMs: number;
  /** The roll-outs that were running before the entry, or that it started. */
  readonly entries: readonly LedgerEntry[];
  /** The plans that are running after the entry. */
  readonly plans: readonly Rollout[];
};

/** Remembers all roll-outs of a run and their canaries, which the cluster forgets. */
export class RolloutLedger {
  readonly counts: RolloutCounts = {};
  /** By token. */
  readonly proposals = new Map<string, Proposal>();
  plans: readonly Rollout[] = [];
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

  /** Returns the unpromoted proposals whose values appear in `values`. */
  candidatesIn(values: object): readonly Proposal[] {
    return Object.values(values)
      .flatMap((token: string) => this.proposals.get(token) ?? [])
      .filter(({ token }) => this.withToken(token)?.rollout.phase !== 'promoted');
  }

  /** @param reader the state after an entry that no node had applied before */
  committed({ rollouts, revision }: StateReader, term: number, nowMs: number): RolloutFact {
    const entries: LedgerEntry[] = [];
    for (const rollout of rollouts.all.values()) {
      const entry = this.byId.get(rollout.id) ?? this.add(rollout, term);
      if (entry?.endRevision !== null) continue;
      entries.push(entry);
      this.follow(entry, rollout);
      const running = rollouts.running.get(rollout.prefix);
      if (running?.rollout.id !== rollout.id) this.end(entry, revision, term);
      else
        for (const [leaseId, participant] of running.participants)
          if (isCanary(participant) && !entry.canaries.has(leaseId))
            entry.canaries.set(leaseId, rollout.stage + entry.extraStageCount);
    }
    this.plans = Array.from(rollouts.running.values(), ({ rollout }) => rollout).filter(({ isPlan }) => isPlan);
    return { term, nowMs, entries, plans: this.plans };
  }

  count(what: keyof RolloutCounts): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  private follow(entry: LedgerEntry, rollout: Rollout): void {
    const before = entry.rollout;
    if (rollout.closedCount > before.closedCount && rollout.canaryCount === before.canaryCount)
      this.count('replacedCanary');
    if (rollout.renewedCount > before.renewedCount) this.count('renewedCanary');
    if (before.phase === 'bake' && rollout.stage === before.stage && rollout.canaryCount > before.canaryCount) {
      this.count('extraStage');
      entry.extraStageCount += 1;
    }
    entry.maxInstanceCount = Math.max(entry.maxInstanceCount, rollout.instanceCount);
    entry.rollout = rollout;
  }

  private add(rollout: Rollout, startTerm: number): LedgerEntry | null {
    const proposal = this.proposals.get(rollout.comment);
    if (proposal === undefined) return null;
    const start = { startTerm, maxInstanceCount: 0, extraStageCount: 0 };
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
}
