import { decodeEntry, queueKey, type ApplyResult, type KeyEvent, type LockEnterCommand } from '@latchkey/state-machine';
import type { AppliedFact, Invariant, Report } from './invariant.js';

/** The leader that counts a delay may have a fast clock. */
const MIN_DELAY_SHARE = 0.9;

type Entry = {
  readonly name: string;
  /** Null for a plain lock. */
  readonly request: Omit<LockEnterCommand, 'type'> | null;
  isGranted: boolean;
  expiredAtMs: number | null;
};

/** One invariant per lock kind, checked against queues that are rebuilt from commands, events and grants alone. */
export class LockKinds implements Invariant {
  readonly name = 'lockKinds';
  /** By queue key, in order of arrival. */
  private readonly entries = new Map<string, Entry>();

  constructor(private readonly reportAs: (invariant: string) => Report) {}

  applied({ isFirst, result, command, nowMs }: AppliedFact): void {
    if (!isFirst || result === null || command === null) return;
    const events = result.revisions
      .flatMap((revision) => revision.events)
      .filter((event) => keyOf(event).startsWith('locks/'));
    if (events.length === 0) return;
    for (const event of events) {
      this.checkDelay(event, result, nowMs);
      if (event.type === 'delete') this.entries.delete(event.key);
      else if (event.previous === null) this.enter(event.record.key, command);
    }
    for (const grant of result.grants) {
      const entry = this.entries.get(queueKey(grant));
      if (entry !== undefined) entry.isGranted = true;
    }
    for (const name of new Set([...this.entries.values()].map((entry) => entry.name))) this.checkQueue(name);
    for (const entry of this.entries.values()) this.checkAtomic(entry);
  }

  private enter(key: string, command: Uint8Array): void {
    const name = key.slice('locks/'.length, key.lastIndexOf('/'));
    const requests = decodeEntry(command)
      .flatMap((batch) => batch?.commands ?? [])
      .filter((each) => each.type === 'lockEnter' || each.type === 'timedEnter');
    const request =
      requests.find((each) => each.names.includes(name) && queueKey({ ...each, space: 'locks', name }) === key) ?? null;
    this.entries.set(key, { name, request, isGranted: false, expiredAtMs: null });
  }

  private checkQueue(name: string): void {
    const queue = [...this.entries.values()].filter((entry) => entry.name === name);
    const held = queue.filter(({ isGranted }) => isGranted).map(({ request }) => request?.terms);
    if (queue.slice(0, held.length).some(({ isGranted }) => !isGranted))
      this.reportAs('lockOrder')(`a holder of ${name} overtook an earlier request`);
    const modes = held.map((terms) => terms?.mode ?? 'exclusive');
    if (modes.length > 1 && modes.some((mode) => mode === 'exclusive' || mode !== modes[0]))
      this.reportAs('writerExclusion')(`${name} is held as ${modes.join(', ')} at once`);
    const weight = held.reduce((sum, terms) => sum + (terms?.weight ?? 1), 0);
    if (held.some((terms) => terms?.mode === 'semaphore' && weight > terms.permits))
      this.reportAs('semaphoreCapacity')(`the holders of ${name} weigh ${weight}, more than its permits`);
  }

  private checkAtomic({ request, isGranted }: Entry): void {
    if (
      request?.names.some(
        (name) => this.entries.get(queueKey({ ...request, space: 'locks', name }))?.isGranted !== isGranted,
      ) === true
    )
      this.reportAs('allOrNothing')(`only some of ${request.names.join(', ')} are held or queued`);
  }

  private checkDelay(event: KeyEvent, { leaseChanges }: ApplyResult, nowMs: number): void {
    const entry = this.entries.get(keyOf(event));
    const hasExpired = leaseChanges.some(
      (change) => change.type === 'ended' && change.reason === 'expired' && change.leaseId === event.previous?.leaseId,
    );
    if (entry === undefined || !hasExpired) return;
    // One log entry can grant a waiter the lock and then expire its lease; the grant is recorded after this.
    entry.expiredAtMs ??= nowMs;
    if (!entry.isGranted) return;
    const delayMs = entry.request?.terms.delayMs ?? 0;
    if (event.type === 'delete' && nowMs - entry.expiredAtMs < delayMs * MIN_DELAY_SHARE)
      this.reportAs('lockDelay')(
        `${entry.name} was freed ${nowMs - entry.expiredAtMs} ms into a delay of ${delayMs} ms`,
      );
  }
}

const keyOf = (event: KeyEvent): string => (event.type === 'put' ? event.record.key : event.key);
