import type { ListedProcess } from '@latchkey/replica';

/**
 * `agreed`: the others confirm that none of them took over. `alone`: there is nobody to ask. `open`: a process that
 * could have taken over has not reported.
 */
export type RollCallResult = 'agreed' | 'alone' | 'open';

/**
 * Tells the active process after a failover whether another one may have replaced it on the old primary. A process
 * declares a copy before its first heartbeat if it knows more than the database, so a heartbeat means that it does not.
 */
export class RollCall {
  /** Public keys, which outlast the ids of a process. */
  private before = new Set<string>();
  private after: { readonly server: string; readonly hasReported: Map<string, boolean> } | null = null;
  private latest: readonly ListedProcess[] = [];

  /** Takes the roster as read from `server`. */
  take(processes: readonly ListedProcess[], server: string, isOrigin: boolean): void {
    this.latest = processes;
    if (isOrigin) {
      this.before = new Set(processes.filter(({ state }) => state !== 'stopping').map(keyOf));
      this.after = null;
      return;
    }
    if (this.after?.server !== server)
      this.after = { server, hasReported: new Map([...this.before].map((key) => [key, false])) };
    const { hasReported } = this.after;
    for (const listed of processes) {
      if (listed.heartbeat !== null || listed.state === 'stopping') hasReported.set(keyOf(listed), true);
      else if (!hasReported.has(keyOf(listed))) hasReported.set(keyOf(listed), false);
    }
  }

  resultFor(owner: string, server: string): RollCallResult {
    const own = this.latest.find(({ id }) => id === owner);
    if (own === undefined || this.after?.server !== server) return 'open';
    if ([...this.after.hasReported.values()].includes(false)) return 'open';
    // A process that started after the failover has seen nothing of the old primary.
    return [...this.before].some((key) => key !== keyOf(own)) ? 'agreed' : 'alone';
  }
}

const keyOf = ({ contact }: ListedProcess): string => contact.publicKey;
