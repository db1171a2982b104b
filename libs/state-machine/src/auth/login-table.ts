import { nameOfKey } from '../config/config-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { CREDENTIAL } from './auth-codec.js';
import {
  FEW_LOGINS,
  MAX_LOGINS,
  MAX_LOGINS_PER_RULE,
  RESERVED_LOGINS,
  type StoredCredential,
} from './command-types.js';
import { RowTable } from './row-table.js';

/** The identity of a login is `<rule>:<claim>`. */
export const ruleOfLogin = (identity: string): string => identity.slice(0, identity.indexOf(':'));

/** The tokens of logins. They are kept apart from those that administrators create, so that they take none of their room. */
export class LoginTable {
  readonly #rows = new RowTable(SECTIONS.logins, CREDENTIAL);
  readonly #byIdentity = new Map<string, Set<string>>();
  readonly #countsByRule = new Map<string, number>();
  /** No login expires before this time. It only saves searches, so it need not be the same on every node. */
  #earliestExpiryMs = Infinity;

  get all(): ReadonlyMap<string, StoredCredential> {
    return this.#rows.all;
  }

  /** The credentials of an identity, in no fixed order. */
  of(identity: string): ReadonlySet<string> {
    return this.#byIdentity.get(identity) ?? new Set();
  }

  hasRoomFor(identity: string): boolean {
    const ofRule = this.#countsByRule.get(ruleOfLogin(identity)) ?? 0;
    const room = Math.min(MAX_LOGINS - this.all.size, MAX_LOGINS_PER_RULE - ofRule);
    const own = this.of(identity).size;
    return own < FEW_LOGINS ? room > 0 : own < room - RESERVED_LOGINS;
  }

  /** A credential never changes its identity. */
  set(credential: string, stored: StoredCredential): void {
    this.#rows.set(credential, stored);
    this.#index(credential, stored);
  }

  delete(credential: string): void {
    const identity = this.all.get(credential)?.identity;
    if (identity === undefined) return;
    this.#rows.delete(credential);
    this.#byIdentity.get(identity)?.delete(credential);
    if (this.of(identity).size === 0) this.#byIdentity.delete(identity);
    this.#count(identity, -1);
  }

  /** The logins that have expired by `atMs`. */
  expiredBy(atMs: number): readonly (readonly [string, StoredCredential])[] {
    if (atMs < this.#earliestExpiryMs) return [];
    this.#earliestExpiryMs = Infinity;
    const expired: [string, StoredCredential][] = [];
    for (const [credential, stored] of this.all) {
      this.#earliestExpiryMs = Math.min(this.#earliestExpiryMs, stored.expiresAtMs);
      if (stored.expiresAtMs <= atMs) expired.push([credential, stored]);
    }
    return expired;
  }

  takeChanges(): readonly (() => StateRowChange)[] {
    return this.#rows.takeChanges();
  }

  restore(row: StateRow): void {
    this.#index(nameOfKey(row.key), this.#rows.restore(row));
  }

  #index(credential: string, { identity, expiresAtMs }: StoredCredential): void {
    this.#earliestExpiryMs = Math.min(this.#earliestExpiryMs, expiresAtMs);
    const credentials = this.#byIdentity.get(identity) ?? new Set();
    if (!credentials.has(credential)) this.#count(identity, 1);
    this.#byIdentity.set(identity, credentials.add(credential));
  }

  #count(identity: string, change: number): void {
    const rule = ruleOfLogin(identity);
    this.#countsByRule.set(rule, (this.#countsByRule.get(rule) ?? 0) + change);
  }
}
