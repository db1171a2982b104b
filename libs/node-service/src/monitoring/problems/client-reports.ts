import { UNRETURNED_REPORT_MS, type RequestOf } from '@latchkey/contracts';
import type { NodeId } from '@latchkey/raft';
import type { Clock } from '@latchkey/replica';
import type { LeaseId, Reader, StateReader } from '@latchkey/state-machine';
import type { PeerVersions } from '../../cluster/upgrade/peer-versions.js';
import { remember } from './finding.js';
import type { LeaderTerms } from './leader-terms.js';
import type { PastWaits } from './past-waits.js';
import { extended, type Streak } from './streaks.js';

/** As many as a lock's history has. */
const MAX_OVERRUN_TOKENS = 100;

/** Its names are byte strings. */
type HoldReport = RequestOf<'holdReport'>;
/** A call of `lease` has asked for `requested` permits of a semaphore that is in use with another count. */
type Mismatch = { readonly name: string; readonly lease: LeaseId; readonly requested: number };
/** Also the notice to the peers. Nodes of 1.0 know only `waitedFor`. */
type Report = {
  readonly waitedFor?: string;
  readonly hold?: HoldReport;
  readonly failedStart?: Reader;
  readonly mismatch?: Mismatch;
};
type Dated<Fact> = Fact & { readonly atMs: number };

type Parts = {
  readonly reader: StateReader;
  readonly clock: Clock;
  readonly waits: PastWaits;
  readonly terms: LeaderTerms;
  readonly peers: Pick<PeerVersions, 'notify' | 'onNotice'>;
  readonly connectedPeers: () => readonly NodeId[];
};

/** What clients have told any node, because the log does not show it. Trouble that lasts is reported again. */
export class ClientReports {
  /** By lock: the holds that have reached `maxHoldMs`, or whose function of `runOnce` has thrown. */
  readonly overruns = new Map<string, Dated<{ readonly tokens: readonly number[] }>>();
  /** By lock: until when its function of `runOnce` is known to be healthy. */
  readonly working = new Map<string, { readonly fencingToken: number; readonly untilMs: number }>();
  /** By semaphore. */
  readonly mismatches = new Map<string, Streak & Mismatch>();
  /** By election and token. */
  readonly unreturned = new Map<string, Dated<HoldReport & { readonly name: string }>>();
  /** By session and view. */
  readonly failedStarts = new Map<string, Dated<{ readonly reader: Reader }>>();

  constructor(private readonly parts: Parts) {
    // A peer has checked the request.
    parts.peers.onNotice(({ notice }) => this.note(notice));
  }

  tell(report: Report): void {
    this.note(report);
    for (const peer of this.parts.connectedPeers()) this.parts.peers.notify(peer, report);
  }

  /** A caller waits inside its client, behind the lease's plain queue entry. */
  waitsBehind(name: string, lease: LeaseId): void {
    if (this.parts.reader.queueEntry('locks', name, lease)?.holding === true) this.tell({ waitedFor: name });
  }

  /** The log's refusal names no lock. Callers may fail thousands of times in a second, and one of them is enough. */
  mismatched(mismatch: Mismatch): void {
    const lastMs = this.mismatches.get(mismatch.name)?.atMs ?? -Infinity;
    if (this.parts.clock.wallTimeMs() - lastMs >= 1_000) this.tell({ mismatch });
  }

  private note({ waitedFor, hold, failedStart: reader, mismatch }: Report): void {
    const atMs = this.parts.clock.wallTimeMs();
    if (mismatch !== undefined)
      remember(this.mismatches, mismatch.name, { ...mismatch, ...extended(this.mismatches.get(mismatch.name), atMs) });
    if (waitedFor !== undefined) this.parts.waits.turnedAway(waitedFor, 'waitedAtMs', atMs);
    if (hold !== undefined) for (const name of hold.names) this.noteHold(name, hold, atMs);
    if (reader !== undefined)
      remember(this.failedStarts, [reader.leaseId, reader.path, ...reader.prefixes].join('\0'), { reader, atMs });
  }

  private noteHold(name: string, report: HoldReport, atMs: number): void {
    const { event, space, fencingToken, limitMs = 0 } = report;
    if (space === 'locks' && event === 'failed') {
      const tokens = [...(this.overruns.get(name)?.tokens ?? []), fencingToken].slice(-MAX_OVERRUN_TOKENS);
      remember(this.overruns, name, { tokens, atMs });
    } else if (event === 'working') {
      // Progress may come just after a report.
      remember(this.working, name, { fencingToken, untilMs: atMs + (limitMs && limitMs + UNRETURNED_REPORT_MS) });
    } else if (space === 'locks') {
      this.parts.waits.turnedAway(name, event === 'refused' ? 'waitedAtMs' : 'triedAtMs', atMs, fencingToken);
      if (event === 'refused' && report.lease !== undefined) this.parts.waits.lost(name, report.lease, atMs);
    } else if (event === 'failed') {
      this.parts.terms.failed(name, { fencingToken, lease: report.lease, limitMs: report.limitMs }, atMs);
    } else if (event === 'unreturned')
      remember(this.unreturned, `${name}/${fencingToken}`, { ...report, names: [], name, atMs });
  }
}
