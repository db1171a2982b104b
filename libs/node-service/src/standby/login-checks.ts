import type { Clock } from '@latchkey/replica';
import type { KnownProcess, Standbys } from '../ports/standbys.js';

/** Long enough for a standby's next heartbeat, and for a caller that asks every few seconds. */
const WANTED_MS = 5_000;
const POLL_MS = 100;

const isAwaited = ({ liveness, isLoginStale }: KnownProcess): boolean => liveness === 'live' && isLoginStale === true;

/** The active process's side of `Standbys.checkLogins`. */
export class LoginChecks {
  private wantedUntilMs = -Infinity;

  constructor(
    private readonly standbys: Pick<Standbys, 'processes' | 'refresh'>,
    private readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>,
  ) {}

  get areWanted(): boolean {
    return this.clock.nowMs() < this.wantedUntilMs;
  }

  async request(patienceMs: number): Promise<void> {
    const { standbys, clock } = this;
    const startMs = clock.nowMs();
    this.wantedUntilMs = startMs + WANTED_MS;
    while (standbys.processes().some(isAwaited) && clock.nowMs() - startMs < patienceMs) {
      void standbys.refresh();
      await new Promise<void>((resolve) => void clock.setTimer(POLL_MS, resolve));
    }
  }
}
