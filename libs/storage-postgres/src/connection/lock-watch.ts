// The sessions of a process that is frozen or cut off keep their locks, and no time-out of the server covers one that
// waits in the middle of a statement's messages. See docs/internals/decisions/0039-confirmed-claim.md.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientBase } from 'pg';
import { messageOf } from '@latchkey/text';
import { blameTimeout } from './postgres-failure.js';
import { clientWaitOf, endSession, sessionsAround, type ServerSession } from './pooler/server-sessions.js';
import { sessionName } from './pooler/session-names.js';
import { openWithSpares } from './spare-connections.js';
import type { StoreConnection } from './store-connection.js';
import { endReserve } from './takeover-connections.js';

const CHECK_INTERVAL_MS = 500;
/** A session is stalled once this many checks in a row have found it in the same wait for its client. */
const STALLED_AFTER_CHECKS = 4;
/** A transaction that has already been idle for as long needs only one check. */
const STALLED_AFTER_MS = STALLED_AFTER_CHECKS * CHECK_INTERVAL_MS;
/** The link has dropped a call's bytes if both ends have waited for each other this long. */
const SILENT_AFTER_MS = 2_000;

type Caller = {
  /** The id under which this process has claimed the store; null before its first claim. */
  owner(): string | null;
  /** Whether a reload waits for the call. Other calls get their full time-out, because the link may just be slow. */
  delaysReload(): boolean;
};

type LockWatchOptions = { readonly url: string; readonly nodeId: string; readonly lockCheckIntervalMs?: number };

/**
 * Watches one slow call from a second connection. Ends the node's stalled sessions that block it, and fails the call if
 * its own link has gone silent.
 */
export class LockWatch {
  private isOver = false;
  private observer: StoreConnection | null = null;
  /** By `clientWait`. */
  private checkCounts = new Map<string, number>();
  private finding: string | null = null;
  private silence: { readonly state: string; readonly sinceMs: number } | null = null;

  constructor(
    private readonly options: LockWatchOptions,
    private readonly caller: Caller,
  ) {}

  /** @throws what `work` throws; a time-out also names the blocking sessions */
  async during<Result>(watched: StoreConnection, work: () => Promise<Result>): Promise<Result> {
    const { lockCheckIntervalMs: intervalMs = CHECK_INTERVAL_MS } = this.options;
    const timer = setTimeout(() => void this.watch(watched, intervalMs), intervalMs);
    try {
      return await work();
    } catch (error) {
      throw this.finding === null ? error : blameTimeout(error, this.finding);
    } finally {
      clearTimeout(timer);
      this.isOver = true;
      void this.observer?.end();
    }
  }

  private async watch(watched: StoreConnection, intervalMs: number): Promise<void> {
    const { url, nodeId } = this.options;
    while (!this.isOver) {
      try {
        this.observer ??= await openWithSpares(url, sessionName(nodeId, 'locks'));
        await (this.isOver ? this.observer.end() : this.check(this.observer, watched));
      } catch (error) {
        this.finding ??= `cannot look for blocking sessions: ${messageOf(error)}`;
        // Ending a blocker matters more than a quick takeover, if the server has no room for both. The end of the
        // call also fails a check in flight, which says nothing about room.
        if (!this.isOver) void endReserve(url);
        this.observer?.destroy();
        this.observer = null;
      }
      await sleep(intervalMs, undefined, { ref: false });
    }
  }

  private async check({ client }: StoreConnection, watched: StoreConnection): Promise<void> {
    await this.abandonIfSilent(client, watched);
    const sessions = await sessionsAround(client, watched.locator, this.options.nodeId);
    const blockers = sessions.filter(({ isBlocker }) => isBlocker);
    if (blockers.length > 0) this.finding = `blocked by ${blockers.map(({ description }) => description).join(', ')}`;
    this.countWaits(sessions.filter(({ isOwn }) => isOwn));
    for (const { clientWait, idleMs } of blockers) {
      const neededChecks = (idleMs ?? 0) >= STALLED_AFTER_MS ? 1 : STALLED_AFTER_CHECKS;
      if (clientWait === null || (this.checkCounts.get(clientWait) ?? 0) < neededChecks) continue;
      await endSession(client, clientWait, this.caller.owner());
    }
  }

  private async abandonIfSilent(client: ClientBase, watched: StoreConnection): Promise<void> {
    // Taken before the query, so that a pause of this process cannot pass for silence.
    const askedMs = performance.now();
    const wait = await clientWaitOf(client, watched.locator);
    const state = `${wait} ${watched.receivedBytes}`;
    if (wait === null) this.silence = null;
    else if (state !== this.silence?.state) this.silence = { state, sinceMs: performance.now() };
    else if (askedMs - this.silence.sinceMs >= SILENT_AFTER_MS && !this.isOver && this.caller.delaysReload())
      watched.destroy();
  }

  private countWaits(own: readonly ServerSession[]): void {
    const before = this.checkCounts;
    this.checkCounts = new Map();
    for (const { clientWait } of own) {
      if (clientWait === null) continue;
      this.checkCounts.set(clientWait, (before.get(clientWait) ?? 0) + 1);
    }
  }
}
