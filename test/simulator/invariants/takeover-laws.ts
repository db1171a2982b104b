import type { Violation } from './all-invariants.js';

/** What may happen until the next incident. With `calls`, those may fail, but no session may end. */
export type Allowance = {
  readonly cause: string;
  readonly takeovers: number;
  readonly mayFailClients: boolean | 'calls';
};

/** Answers that a healthy node gives too. */
const REFUSALS: readonly string[] = ['LOCK_HELD', 'LOCK_WAIT_TIMEOUT', 'REVISION_MISMATCH'];

/** An incident causes no more takeovers than it needs, and one that standbys exist for fails no client. */
export class TakeoverLaws {
  private allowance: Allowance = { cause: 'overlapping incidents', takeovers: Infinity, mayFailClients: true };
  private claims: string[] = [];

  constructor(private readonly violate: (violation: Violation) => void) {}

  allow(allowance: Allowance): void {
    [this.allowance, this.claims] = [allowance, []];
  }

  claimed(id: string): void {
    if (this.claims.push(id) > this.allowance.takeovers)
      this.broken('neededTakeovers', `the store was claimed by ${this.claims.join(', then ')}`);
  }

  clientFailed(client: string, code: string): void {
    const { mayFailClients } = this.allowance;
    const isAllowed = mayFailClients === 'calls' ? code !== 'SESSION_LOST' : mayFailClients;
    if (!isAllowed && !REFUSALS.includes(code)) this.broken('unnoticedTakeover', `${client} got ${code}`);
  }

  broken(
    invariant: 'neededTakeovers' | 'unnoticedTakeover' | 'promptTakeover' | 'harmlessTakeover' | 'oneServes',
    message: string,
  ): void {
    this.violate({ invariant, message: `after ${this.allowance.cause}, ${message}` });
  }
}
