import type { ErrorBody } from '@latchkey/contracts';
import type { Clock, Timer } from '@latchkey/replica';
import type { AccessControl } from '../auth/access-control.js';
import { ANONYMOUS, type Principal } from '../auth/principal.js';
import { limitReached, type IdentityLimitOptions } from '../options/limit-options.js';
import { RequestRates } from './request-rates.js';

export const UNAUTHENTICATED_TIMEOUT_MS = 10_000;
const MIN_RESERVE = 16;
const MAX_RESERVE = 1_000;

/** One client connection, of any protocol. */
export interface ConnectionSlot {
  /** Unauthenticated, or beyond its identity's limit: the node may close it to make room. */
  readonly isProvisional: boolean;
  /** Counts the connection for this principal's identity from now on. */
  identify(principal: Principal): void;
  /** Call it for each request. Returns the refusal if the identity is over its connection limit or request rate. */
  admit(isEssential: boolean, isProbe?: boolean): ErrorBody | null;
  /** The refusal that is due if the caller is the one last identified and is over its request rate. Counts nothing. */
  throttled(caller: () => Principal): ErrorBody | null;
  /** The connection has closed. */
  release(): void;
}

type Entry = { readonly disconnect: () => void; principal: Principal; account: Account | null; timer: Timer | null };
type Account = {
  readonly identity: string;
  readonly counted: Set<Entry>;
  /** The connections beyond the identity's limit, least recently used first. */
  readonly reserve: Set<Entry>;
  readonly refusal: ErrorBody;
};

/**
 * Limits connections and request rates per identity. A connection beyond the limit joins a reserve that serves only renewals and
 * releases, so a client that fails over to a full node keeps its locks. A full pool closes its oldest connection: if it refused the
 * newest, idle sockets could lock everyone out.
 */
export class ConnectionSlots {
  private readonly entries = new Set<Entry>();
  private readonly unauthenticated = new Set<Entry>();
  private readonly accounts = new Map<string, Account>();
  private readonly rates: RequestRates;

  constructor(
    private readonly access: Pick<AccessControl, 'isEnabled' | 'identityOf' | 'onChange'>,
    private readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>,
    private readonly limits: IdentityLimitOptions,
  ) {
    this.rates = new RequestRates(clock, limits.requestRate);
    access.onChange(() => {
      // Not capped: the oldest connection may be the one that awaits the only copy of a new token.
      for (const entry of this.entries) this.place(entry, false);
    });
  }

  open(disconnect: () => void): ConnectionSlot {
    const entry: Entry = { disconnect, principal: ANONYMOUS, account: null, timer: null };
    this.entries.add(entry);
    this.place(entry);
    return {
      get isProvisional() {
        return entry.timer !== null || entry.account?.reserve.has(entry) === true;
      },
      identify: (principal) => {
        entry.principal = principal;
        this.place(entry);
      },
      admit: (isEssential, isProbe = false) => this.admit(entry, isEssential, isProbe),
      throttled: (caller) => {
        const refusal = entry.account === null ? null : this.rates.peek(entry.account.identity);
        return refusal !== null && caller().credential === entry.principal.credential ? refusal : null;
      },
      release: () => this.release(entry),
    };
  }

  private admit(entry: Entry, isEssential: boolean, isProbe: boolean): ErrorBody | null {
    const { account } = entry;
    if (account === null) return null;
    if (account.reserve.has(entry)) {
      if (!isEssential && !this.hasRoom(account)) return account.refusal;
      account.reserve.delete(entry);
      this.join(entry, account);
    }
    return isEssential || isProbe ? null : this.rates.take(account.identity);
  }

  private place(entry: Entry, isCapped: boolean = true): void {
    if (!this.access.isEnabled) return this.leave(entry);
    if (!this.entries.has(entry)) return;
    const identity = this.access.identityOf(entry.principal);
    if (identity === null ? entry.timer !== null : identity === entry.account?.identity) return;
    this.leave(entry);
    if (identity !== null) return this.join(entry, this.accountOf(identity));
    entry.timer = this.clock.setTimer(UNAUTHENTICATED_TIMEOUT_MS, () => this.evict(entry));
    if (isCapped) this.trim(this.unauthenticated.add(entry), this.limits.unauthenticatedConnections || Infinity);
  }

  private accountOf(identity: string): Account {
    const account = this.accounts.get(identity) ?? {
      identity,
      counted: new Set(),
      reserve: new Set(),
      refusal: limitReached(identity, 'connections', this.limits.connections),
    };
    this.accounts.set(identity, account);
    return account;
  }

  private hasRoom({ counted }: Account): boolean {
    return counted.size < (this.limits.connections || Infinity);
  }

  private join(entry: Entry, account: Account): void {
    entry.account = account;
    if (this.hasRoom(account)) account.counted.add(entry);
    else this.trim(account.reserve.add(entry), Math.min(MAX_RESERVE, Math.max(MIN_RESERVE, this.limits.connections)));
  }

  private trim(pool: ReadonlySet<Entry>, max: number): void {
    const [oldest] = pool;
    if (oldest !== undefined && pool.size > max) this.evict(oldest);
  }

  private evict(entry: Entry): void {
    this.release(entry);
    entry.disconnect();
  }

  private release(entry: Entry): void {
    this.entries.delete(entry);
    this.leave(entry);
  }

  private leave(entry: Entry): void {
    const { account } = entry;
    entry.timer?.cancel();
    entry.timer = null;
    entry.account = null;
    this.unauthenticated.delete(entry);
    if (account === null) return;
    account.counted.delete(entry);
    account.reserve.delete(entry);
    if (account.counted.size + account.reserve.size === 0) this.accounts.delete(account.identity);
  }
}
