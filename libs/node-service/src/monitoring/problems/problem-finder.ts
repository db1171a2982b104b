import type { Clock, Timer } from '@latchkey/replica';
import type { Steps } from '@latchkey/scheduler';
import { queueNeed, type LeaseId } from '@latchkey/state-machine';
import type { Guard } from '../../auth/principal.js';
import type { ClusterNode } from '../../cluster/cluster-node.js';
import { fetchAcceptances, type StandingParts } from '../../config/readers/reader-status.js';
import { queueNames } from '../../kv/pages.js';
import type { LockView } from '../../locks/lock-view.js';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { ClientReports } from './client-reports.js';
import { CrashLoops } from './crash-loops.js';
import { awaitedBy } from './deadlocks.js';
import { failingLock } from './failing-locks.js';
import { failedStarts } from './failed-starts.js';
import type { Finding } from './finding.js';
import { HandOvers } from './hand-overs.js';
import { idleElections } from './idle-elections.js';
import { LeaderTerms } from './leader-terms.js';
import { PastWaits } from './past-waits.js';
import { stuckLock, type LockParts } from './stuck-locks.js';
import { casesOf, isRejecting, settingFinding, type SettingParts } from './unused-settings.js';

const SAMPLE_MS = 5_000;
/** Longer than two samples, so that an election is no outage. */
const OUTAGE_MS = 12_000;
/** After an outage, clients need this long to return, release and catch up, and the sessions of dead ones to expire. */
export const SETTLE_MS = 30_000;

export type Findings = {
  readonly findings: readonly Finding[];
  /** Why there may be more. */
  readonly gaps: readonly string[];
  /** The node's revision when the search began. */
  readonly revision: number;
};

/** Finds the problems of locks, elections and settings in this node's applied state. A search writes nothing, and asks no other node. */
export class ProblemFinder {
  readonly reports: ClientReports;
  readonly handOvers: HandOvers;
  private readonly clock: Clock;
  private readonly parts: LockParts & SettingParts & StandingParts;
  private readonly crashLoops: CrashLoops;
  private timer: Timer | null = null;
  private servedAtMs = -Infinity;
  private settledAtMs = Infinity;

  constructor(
    private readonly node: ClusterNode,
    { clock, locks, acceptances, acceptanceCalls }: Omit<StandingParts, 'reader'> & { readonly locks: LockView },
    longHolds: readonly string[] = [],
  ) {
    const { reader } = node.state;
    this.clock = clock;
    const connectedPeers = (): ReturnType<ClusterNode['replica']['status']>['connectedPeers'] =>
      node.replica.status().connectedPeers;
    const waits = new PastWaits(reader);
    const terms = new LeaderTerms(reader);
    const reports = (this.reports = new ClientReports({
      reader,
      clock,
      waits,
      terms,
      peers: node.peers,
      connectedPeers,
    }));
    this.handOvers = new HandOvers(clock);
    const sessionStartsMs = new Map<LeaseId, number>();
    this.parts = {
      reader,
      clock,
      locks,
      waits,
      terms,
      reports,
      acceptances,
      acceptanceCalls,
      sessionStartsMs,
      longHolds: longHolds.map(bytesOfText),
    };
    this.crashLoops = new CrashLoops(this.parts);
    node.state.onApplyInParts((result, proposedAtMs) => {
      waits.applied(result, proposedAtMs);
      terms.applied(result, proposedAtMs);
      this.handOvers.applied(result, proposedAtMs);
    });
    node.state.onApply((result, proposedAtMs) => {
      waits.refused(result, proposedAtMs);
      this.crashLoops.applied(result, proposedAtMs);
      for (const { type, leaseId } of result.leaseChanges) {
        if (type === 'granted') sessionStartsMs.set(leaseId, proposedAtMs);
        else if (type === 'ended') sessionStartsMs.delete(leaseId);
      }
    });
    node.state.onReplaced(() => {
      waits.replaced();
      this.crashLoops.replaced();
      sessionStartsMs.clear();
    });
  }

  /** Begins to watch for outages. Only a node that lists problems needs that timer. */
  start(): void {
    this.isSettled();
    this.timer = this.clock.setTimer(SAMPLE_MS, () => this.start());
  }

  stop(): void {
    this.timer?.cancel();
  }

  /** Whether the list has this lock. @param name as a byte string */
  hasLock(name: string): boolean {
    return (stuckLock(this.parts, name) !== null && this.isSettled()) || failingLock(this.parts, name) !== null;
  }

  /** A remedy for a hold whose process only waits for another lock. Null if it does not. */
  whatHolderAwaits(lock: string, may: Guard['may']): string | null {
    const name = bytesOfText(lock);
    const [holder] = this.parts.reader.queue('locks', name, 1);
    const awaited = holder && awaitedBy(this.parts, { ...holder, name })?.name;
    if (awaited === undefined) return null;
    const which = may(queueNeed('read', 'locks', awaited)) ? `the lock ${textOfBytes(awaited)}` : 'another lock';
    return `its process waits for ${which}, so free that one first`;
  }

  /** Await it before describing these findings: the advice on a setting depends on who else has accepted it. */
  async prepare(findings: readonly Finding[]): Promise<void> {
    const settings = findings.filter(({ kind }) => kind === 'setting');
    await Promise.all(settings.map(({ name }) => fetchAcceptances(this.parts, name)));
  }

  *find(): Steps<Findings> {
    const { parts, node } = this;
    const { reader } = parts;
    const { revision } = reader;
    const isSettled = this.isSettled();
    const findings: Finding[] = [];
    // An outage makes every hold and every instance look late.
    let isUnsure = false;
    for (const name of queueNames(reader, 'locks', '')) {
      const finding = stuckLock(parts, name);
      if (finding !== null && isSettled) findings.push(finding);
      isUnsure ||= finding !== null && !isSettled;
      yield finding === null ? 1 : undefined;
    }
    const { overruns, mismatches } = parts.reports;
    for (const name of new Set([...overruns.keys(), ...mismatches.keys(), ...parts.waits.expiredAtMs.keys()])) {
      const finding = failingLock(parts, name);
      if (finding !== null && !(isSettled && stuckLock(parts, name) !== null)) findings.push(finding);
      yield finding === null ? 1 : undefined;
    }
    for (const finding of yield* idleElections(parts)) findings.push(finding);
    const starts = yield* failedStarts(parts);
    const crashing = yield* this.crashLoops.find();
    for (const prefix of new Set([
      ...reader.readers.prefixes(),
      ...crashing.keys(),
      ...starts.map(({ writes }) => writes.prefix),
    ])) {
      const all = [...(yield* casesOf(parts, prefix)), ...starts.filter(({ writes }) => writes.prefix === prefix)];
      const cases = isSettled ? all : all.filter((each) => isRejecting(each.reader));
      const finding = cases.length > 0 ? settingFinding(parts, prefix, cases) : crashing.get(prefix);
      if (finding !== undefined) findings.push(finding);
      else isUnsure ||= all.length > 0;
    }
    const gaps = !node.isReady
      ? ['this node has no leader, or has not caught up with it']
      : isUnsure
        ? [
            `after a start or an outage, a node needs ${SETTLE_MS / 1_000} s to tell whether a lock or an instance hangs`,
          ]
        : [];
    return { findings, gaps, revision };
  }

  /** Notes whether the node serves. A frozen process has missed its samples, so that is an outage too. */
  private isSettled(): boolean {
    if (!this.node.isReady) return false;
    const nowMs = this.clock.nowMs();
    if (nowMs - this.servedAtMs > OUTAGE_MS) this.settledAtMs = nowMs + SETTLE_MS;
    this.servedAtMs = nowMs;
    return nowMs >= this.settledAtMs;
  }
}
