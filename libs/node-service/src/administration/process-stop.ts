import type { Clock } from '@latchkey/replica';
import type { ProcessHealth } from '../monitoring/health/process-health.js';
import type { PartLogger } from '../ports/loggers.js';
import { QUICK_BEAT_MS, SILENCE_MS } from '../options/election-times.js';
import { isRunning, mayReturn, type KnownProcess } from '../ports/standbys.js';
import { wireError } from '../wire/wire-error.js';
import { STOPPING_MS, WAITING_MS } from './safe-stop.js';
import { outage, spare, unsafe, type StopVerdict } from '../monitoring/health/stop-verdict.js';

type ProcessStopParts = {
  readonly health: ProcessHealth;
  readonly isStoreCorrupt: () => boolean;
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly logger: Pick<PartLogger, 'info'>;
};

type StopRequest = {
  /** The process that is to stop. Default: the one that the request came through. */
  readonly name?: string | undefined;
  /** The public key of the standby that forwarded the request; null if it came directly. */
  readonly forwarder: string | null;
  /** The processes that stop will start again, so waiting for each other is not a deadlock. */
  readonly takeTurns: boolean;
};

const UNCHECKED = unsafe('the other processes cannot be checked, because the database does not respond');
const ONLY_COPY = unsafe('the store is corrupt, and this process has the only good copy (see STORE_CORRUPT)');

/** Decides whether a process with standbys may stop. The active process decides for all, so no two leave on the same evidence. */
export class ProcessStop {
  private readonly waitingUntilMs = new Map<string, number>();

  constructor(private readonly parts: ProcessStopParts) {}

  /** @throws WireError if the request does not identify one process */
  async ask(request: StopRequest): Promise<StopVerdict & { readonly process: string }> {
    const { health, clock, logger } = this.parts;
    await health.standbys.checkLogins(0);
    let isCurrent = await health.standbys.refresh();
    const process = this.find(request);
    const startMs = clock.nowMs();
    for (const [key, untilMs] of this.waitingUntilMs) if (untilMs <= startMs) this.waitingUntilMs.delete(key);
    this.waitingUntilMs.set(process.contact.publicKey, startMs + WAITING_MS);
    // A standby that froze a moment ago still counts as live, so only a heartbeat after the request proves anything.
    const before = new Map(health.processes().map(({ id, heartbeat }) => [id, heartbeat]));
    const hasBeaten = ({ id, heartbeat, isLoginStale }: KnownProcess): boolean =>
      heartbeat !== before.get(id) && isLoginStale !== true;
    for (;;) {
      const verdict = isCurrent ? this.judge(process, request.takeTurns, hasBeaten) : UNCHECKED;
      if (verdict.safe) {
        health.expectStop(process, STOPPING_MS);
        logger.info('safe to stop', { process: process.name, reason: verdict.reason });
      }
      const awaitsBeat = isCurrent && !verdict.safe && this.judge(process, request.takeTurns, () => true).safe;
      if (!awaitsBeat || clock.nowMs() - startMs >= SILENCE_MS) return { process: process.name, ...verdict };
      await new Promise<void>((resolve) => void clock.setTimer(QUICK_BEAT_MS, resolve));
      isCurrent = await health.standbys.refresh();
    }
  }

  private find({ name, forwarder }: StopRequest): KnownProcess {
    const all = this.parts.health.processes();
    const [found, another] = all.filter((process) => {
      if (name !== undefined) return process.name === name;
      return forwarder === null ? process.isSelf : process.contact.publicKey === forwarder;
    });
    if (name === undefined && found === undefined) throw wireError('UNAVAILABLE', 'this standby is not listed yet');
    if (found !== undefined && (another === undefined || name === undefined)) return found;
    const names = all.map((process) => process.name).join(', ');
    throw wireError('INVALID_ARGUMENT', `process: must name exactly one of ${names}`, { field: 'process' });
  }

  private judge(process: KnownProcess, takeTurns: boolean, hasBeaten: (other: KnownProcess) => boolean): StopVerdict {
    const { health, clock, isStoreCorrupt } = this.parts;
    // A shutdown accepts an outage, but not the loss of the data.
    if (process.isSelf && isStoreCorrupt()) return ONLY_COPY;
    const others = health.processes().filter(({ contact }) => contact.publicKey !== process.contact.publicKey);
    const active = others.find(({ isSelf }) => isSelf);
    const verdict = active === undefined ? this.judgeActive(others, hasBeaten) : this.judgeStandby(active);
    if (verdict.safe || takeTurns) return verdict;
    const isLeaving = (other: KnownProcess): boolean =>
      health.isAboutToStop(other) || clock.nowMs() < (this.waitingUntilMs.get(other.contact.publicKey) ?? -Infinity);
    return others.filter(isRunning).every(isLeaving) ? outage('all processes that run are being stopped') : verdict;
  }

  private judgeStandby(active: KnownProcess): StopVerdict {
    const problem = this.parts.health.problemOf(active);
    return problem === null ? spare(`${active.name} goes on serving`) : unsafe(`${active.name} ${problem}`);
  }

  private judgeActive(others: readonly KnownProcess[], hasBeaten: (other: KnownProcess) => boolean): StopVerdict {
    const { health } = this.parts;
    // The successor would not know of that verdict, and might count on the process.
    const leaving = others.find((other) => mayReturn(other) && health.isAboutToStop(other));
    if (leaving !== undefined) return unsafe(`${leaving.name} is about to stop`);
    const successor = others.find((other) => health.problemOf(other) === null && hasBeaten(other));
    if (successor !== undefined) return spare(`${successor.name} can take over`);
    if (others.length === 0) return unsafe('it has no standby; start one, or accept an outage with --shutdown');
    const doubtOf = ({ isLoginStale }: KnownProcess): string =>
      isLoginStale === true ? 'has not shown yet that it can log in' : 'sends no heartbeat';
    return unsafe(others.map((other) => `${other.name} ${health.problemOf(other) ?? doubtOf(other)}`).join('; '));
  }
}
