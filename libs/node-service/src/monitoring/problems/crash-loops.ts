import { eachInSteps, type Steps } from '@latchkey/scheduler';
import { prefixRange, type ApplyResult, type Key, type LeaseId } from '@latchkey/state-machine';
import { namespaceOfPrefix } from '../../config/readers/wire-rollout.js';
import { keysWithHistory } from '../../kv/pages.js';
import { lastInstanceOf } from '../../wire/wire-instance.js';
import {
  commandLine,
  FAILURES_IN_A_ROW,
  hasWorkedAfterMs,
  instanceOrLease,
  remember,
  REMEMBERED_MS,
  SHORT_LIFE_MS,
  type Finding,
} from './finding.js';
import { keysText, MAX_SUSPECT_AGE_MS } from './setting-advice.js';
import { serviceOf, type SettingParts } from './unused-settings.js';

/** `diedAtMs`: the earliest time at which its process can have died. */
type Life = { readonly lease: LeaseId; readonly fromMs: number; readonly diedAtMs: number; readonly untilMs: number };
/** `sureAtMs`: when it became a loop. Its first deaths may have had another cause. */
type Loop = {
  readonly prefix: string;
  readonly first: Life;
  readonly last: Life;
  readonly count: number;
  readonly sureAtMs: number;
};
type Change = { readonly key: Key; readonly atMs: number };
type Span = Pick<Life, 'fromMs' | 'diedAtMs'>;

/** A session's last renewal may be that much earlier than its death. */
const RENEWAL_MARGIN_MS = 5_000;
const lengthOf = ({ fromMs, diedAtMs }: Span): number => Math.max(0, diedAtMs - fromMs);

/** Services that accept their settings and then die, again and again. Their sessions expire, because nothing closes them. */
export class CrashLoops {
  /** By namespace and service. */
  private readonly loops = new Map<string, Loop>();
  /** The longest life that has ended, by namespace and service. */
  private readonly longest = new Map<string, Span>();
  private readonly ttlsMs = new Map<LeaseId, number>();

  constructor(private readonly parts: SettingParts) {}

  /** To be called while `sessionStartsMs` still has the sessions that end. */
  applied({ leaseChanges }: ApplyResult, untilMs: number): void {
    const { reader, sessionStartsMs } = this.parts;
    for (const change of leaseChanges) {
      const lease = change.leaseId;
      if (change.type === 'granted') this.ttlsMs.set(lease, change.ttlMs);
      if (change.type !== 'ended') continue;
      const hasExpired = change.reason === 'expired';
      const diedAtMs = untilMs - (hasExpired ? (this.ttlsMs.get(lease) ?? 0) : 0);
      for (const prefix of reader.readers.lastPrefixesOf(lease)) {
        const life = { lease, fromMs: sessionStartsMs.get(lease) ?? 0, diedAtMs, untilMs };
        const id = this.idOf(prefix, lease);
        if (lengthOf(life) >= lengthOf(this.longest.get(id) ?? life)) remember(this.longest, id, life);
        if (hasExpired) this.died(prefix, life);
      }
      this.ttlsMs.delete(lease);
    }
  }

  replaced(): void {
    this.ttlsMs.clear();
  }

  /** By the prefix of the namespace. */
  *find(): Steps<ReadonlyMap<string, Finding>> {
    const findings = new Map<string, Finding>();
    for (const [id, loop] of this.loops) {
      yield 1;
      const isOld = this.parts.clock.wallTimeMs() - loop.last.untilMs >= REMEMBERED_MS;
      if (isOld || this.hasSurvivor(loop)) this.loops.delete(id);
      else if (loop.count >= FAILURES_IN_A_ROW) {
        const finding = this.findingOf(loop, yield* this.changesBefore(loop));
        if (finding !== null) findings.set(loop.prefix, finding);
      }
    }
    return findings;
  }

  private idOf(prefix: string, lease: LeaseId): string {
    return `${prefix}\0${serviceOf(this.parts.reader, lease)}`;
  }

  private died(prefix: string, life: Life): void {
    const id = this.idOf(prefix, life.lease);
    const loop = this.loops.get(id);
    const isOngoing = loop !== undefined && life.untilMs - loop.last.untilMs < REMEMBERED_MS;
    // A deploy that kills its replicas ends many sessions too, but none that has begun since.
    if (isOngoing && life.fromMs < loop.last.diedAtMs) return;
    const { first, count } = isOngoing && life.untilMs - life.fromMs < SHORT_LIFE_MS ? loop : { first: life, count: 0 };
    const sureAtMs = loop !== undefined && count >= FAILURES_IN_A_ROW ? loop.sureAtMs : life.untilMs;
    remember(this.loops, id, { prefix, first, last: life, count: count + 1, sureAtMs });
  }

  private hasSurvivor({ prefix, first, last }: Loop): boolean {
    const { reader, clock, sessionStartsMs } = this.parts;
    const startedByMs = clock.wallTimeMs() - hasWorkedAfterMs(Math.min(last.untilMs - last.fromMs, SHORT_LIFE_MS));
    return [...reader.readers.inNamespace(prefix)].some(({ leaseId }) => {
      const fromMs = sessionStartsMs.get(leaseId) ?? 0;
      return (
        fromMs > first.diedAtMs && fromMs < startedByMs && serviceOf(reader, leaseId) === serviceOf(reader, last.lease)
      );
    });
  }

  /** A script that exits without closing its client looks like a crash, but has never run for longer. */
  private hasRunLonger({ prefix, last }: Loop, changes: readonly Change[]): boolean {
    const { reader, clock, sessionStartsMs } = this.parts;
    const id = this.idOf(prefix, last.lease);
    const running = [...reader.readers.inNamespace(prefix)].flatMap(({ leaseId }) => {
      const fromMs = sessionStartsMs.get(leaseId) ?? 0;
      return fromMs < last.fromMs && this.idOf(prefix, leaseId) === id ? { fromMs, diedAtMs: clock.wallTimeMs() } : [];
    });
    return [this.longest.get(id) ?? last, ...running].some(
      (life) =>
        lengthOf(life) >= SHORT_LIFE_MS ||
        (lengthOf(life) > 2 * lengthOf(last) + RENEWAL_MARGIN_MS &&
          changes.some(({ atMs }) => life.fromMs < atMs && atMs < life.diedAtMs + RENEWAL_MARGIN_MS)),
    );
  }

  /** Leaves out the settings that were created before the service ran, as at its first start. */
  private *changesBefore({ prefix, first, sureAtMs }: Loop): Steps<readonly Change[]> {
    const { reader } = this.parts;
    const changes: Change[] = [];
    yield* eachInSteps(keysWithHistory(reader, prefix), (key) => {
      for (const { updatedAtMs: atMs, isFirst } of reader.configHistory.versions(key))
        if (atMs <= sureAtMs && first.untilMs - atMs < MAX_SUSPECT_AGE_MS && (!isFirst || atMs > first.fromMs))
          changes.push({ key, atMs });
    });
    const earlier = changes.filter(({ atMs }) => atMs <= first.untilMs);
    const whileRunning = earlier.filter(({ atMs }) => atMs > first.fromMs);
    const suspects = whileRunning.length > 0 ? whileRunning : earlier;
    const recent = suspects.filter(({ atMs }) => first.untilMs - atMs < REMEMBERED_MS);
    return [...(recent.length > 0 ? recent : suspects), ...changes.filter(({ atMs }) => atMs > first.untilMs)];
  }

  /** Null if no change precedes the loop, or no process has died since one of them was corrected. */
  private findingOf(loop: Loop, changes: readonly Change[]): Finding | null {
    const { reader } = this.parts;
    const { prefix, last } = loop;
    const changedAtMs = ({ key }: Change): number => reader.configHistory.versions(key).at(-1)?.updatedAtMs ?? 0;
    if (changes.length === 0 || changes.some((each) => changedAtMs(each) > last.fromMs)) return null;
    if (!this.hasRunLonger(loop, changes)) return null;
    const name = namespaceOfPrefix(prefix);
    const keys = changes.map(({ key }) => key);
    const describe: Finding['describe'] = () => ({
      cause: 'instances accept the stored settings, but have kept dying since a change',
      details: [
        `the last one was ${instanceOrLease(lastInstanceOf(reader, last.lease), last.lease)}; see its log`,
        `changed before that: ${keysText(prefix, keys)}`,
      ],
      // Nothing shows that the change is the cause, so no command takes it back.
      command: commandLine('config list', name),
      remedy: 'correct the setting or the code that the log blames; a script must close its client before it exits',
    });
    return { kind: 'setting', name, needs: [{ permission: 'read', range: prefixRange(prefix) }], describe };
  }
}
