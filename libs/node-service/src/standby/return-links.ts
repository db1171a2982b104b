import type { Clock, Contact, ListedProcess } from '@latchkey/replica';

const RETRY_MS = 10_000;

type Attempt = { isUnreached: boolean; dueAtMs: number };

/** The owner calls each linked standby back. Clients may not reach one that it cannot reach, such as a laptop on a VPN. */
export class ReturnLinks {
  /** By public key. */
  private attempts = new Map<string, Attempt>();

  constructor(
    private readonly canReach: (contact: Contact) => Promise<boolean>,
    private readonly clock: Pick<Clock, 'nowMs'>,
  ) {}

  get unreached(): readonly string[] {
    return [...this.attempts].filter(([, { isUnreached }]) => isUnreached).map(([key]) => key);
  }

  /** Call with the live processes of each heartbeat, and with none unless this one is active. */
  check(live: readonly ListedProcess[]): void {
    const before = this.attempts;
    this.attempts = new Map();
    for (const { state, contact, hasReachedOwner } of live) {
      if (state !== 'standby' || hasReachedOwner !== true) continue;
      const attempt = before.get(contact.publicKey) ?? { isUnreached: false, dueAtMs: -Infinity };
      this.attempts.set(contact.publicKey, attempt);
      if (this.clock.nowMs() >= attempt.dueAtMs) void this.call(contact, attempt);
    }
  }

  private async call(contact: Contact, attempt: Attempt): Promise<void> {
    attempt.dueAtMs = Infinity;
    attempt.isUnreached = !(await this.canReach(contact));
    if (attempt.isUnreached) attempt.dueAtMs = this.clock.nowMs() + RETRY_MS;
  }
}
