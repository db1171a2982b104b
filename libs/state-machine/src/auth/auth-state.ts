import type { LeaseId } from '../ids.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { AuditLog } from './audit-log.js';
import { CREDENTIAL, GRANTS, LONG_TEXT, TEXT } from './auth-codec.js';
import {
  ADMIN_ROLE,
  CLUSTER_IDENTITY,
  type IssuerKeySet,
  type StoredCredential,
  type StoredGrant,
} from './command-types.js';
import { LoginTable, ruleOfLogin } from './login-table.js';
import { Permissions } from './permissions.js';
import { RowTable } from './row-table.js';

/** A valid credential and what it may do. */
export type Actor = StoredCredential & { readonly credential: string; readonly permissions: Permissions };

export type AuthReader = Pick<
  AuthState,
  | 'isEnabled'
  | 'changeCount'
  | 'actor'
  | 'grantsOf'
  | 'leaseOwner'
  | 'leaseCountOf'
  | 'isSpent'
  | 'actorsOf'
  | 'stored'
  | 'issuerOf'
  | 'keysOf'
> & {
  readonly credentials: Pick<RowTable<StoredCredential>, 'all'>;
  readonly logins: Pick<LoginTable, 'all'>;
  readonly roles: Pick<RowTable<readonly StoredGrant[]>, 'all'>;
  readonly audit: Pick<AuditLog, 'entries'>;
};

/** The previous values of the lease owners and lease counts that an unfinished entry has changed. */
type Frozen = { readonly owners: Map<LeaseId, string | undefined>; readonly counts: Map<string, number> };

const ENABLED = 'enabled';
const ADMIN_GRANTS: readonly StoredGrant[] = [{ permission: 'admin', resource: 'key', name: '' }];
const CLUSTER: StoredCredential = { identity: CLUSTER_IDENTITY, roles: [ADMIN_ROLE], createdAtMs: 0, expiresAtMs: 0 };

export const isExpired = ({ expiresAtMs }: StoredCredential, atMs: number): boolean =>
  expiresAtMs !== 0 && expiresAtMs <= atMs;

/** Credentials, roles, lease owners and the audit log. All are bounded by count, and so stay outside the quota. */
export class AuthState {
  readonly credentials = new RowTable(SECTIONS.credentials, CREDENTIAL);
  readonly logins = new LoginTable();
  readonly roles = new RowTable(SECTIONS.roles, GRANTS);
  readonly audit = new AuditLog();
  /** The flag `enabled`, one for each bootstrap or recovery token that has been used, and what is known of issuers. */
  readonly #marks = new RowTable(SECTIONS.authMarks, LONG_TEXT);
  readonly #leaseOwners = new RowTable(SECTIONS.leaseOwners, TEXT);
  readonly #leaseCounts = new Map<string, number>();
  readonly #actors = new Map<string, Actor>();
  readonly #permissionsByRoles = new Map<string, Permissions>();
  #credentialsByIdentity: Map<string, string[]> | null = null;
  #isEnabled = false;
  #changeCount = 0;
  #frozen: Frozen | null = null;
  readonly reader: AuthReader = readerOf(this, () => this.#frozen);

  /** `reader` shows no change of lease owners or of the audit log until `thaw`. */
  freeze(): void {
    this.#frozen = { owners: new Map(), counts: new Map() };
    this.audit.freeze();
  }

  thaw(): void {
    this.#frozen = null;
    this.audit.thaw();
  }

  /** Never goes back to false. */
  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  /** Lets a node notice changes of credentials and roles. Not replicated. */
  get changeCount(): number {
    return this.#changeCount;
  }

  enable(): void {
    this.#isEnabled = true;
    this.#marks.set(ENABLED, '');
  }

  /** To be called after a write to `credentials` or `roles`. */
  changed(): void {
    this.#actors.clear();
    this.#permissionsByRoles.clear();
    this.#credentialsByIdentity = null;
    this.#changeCount += 1;
  }

  /** Sets a login, or removes it with null. It does not count as a change, so call `changed` if a client may lose access. */
  setLogin(credential: string, stored: StoredCredential | null): void {
    if (stored === null) this.logins.delete(credential);
    else this.logins.set(credential, stored);
    this.#actors.delete(credential);
  }

  /** Remembers the issuer of a login's rule. */
  setIssuer(identity: string, issuer: string): void {
    if (this.issuerOf(identity) !== issuer) this.#marks.set(`issuer:${ruleOfLogin(identity)}`, issuer);
  }

  issuerOf(identity: string): string | undefined {
    return this.#marks.all.get(`issuer:${ruleOfLogin(identity)}`);
  }

  setKeys(issuer: string, { keys, fetchedAtMs }: IssuerKeySet): void {
    this.#marks.set(`keys:${issuer}`, keys);
    this.#marks.set(`fetched:${issuer}`, String(fetchedAtMs));
  }

  keysOf(issuer: string): IssuerKeySet {
    const { all } = this.#marks;
    return { keys: all.get(`keys:${issuer}`) ?? '', fetchedAtMs: Number(all.get(`fetched:${issuer}`) ?? 0) };
  }

  /** The token, certificate subject or login, even if it has expired. */
  stored(credential: string): StoredCredential | undefined {
    return this.credentials.all.get(credential) ?? this.logins.all.get(credential);
  }

  /** The tokens and certificate subjects of an identity, without its logins. */
  credentialsOf(identity: string): readonly string[] {
    this.#credentialsByIdentity ??= byIdentity(this.credentials.all);
    return this.#credentialsByIdentity.get(identity) ?? [];
  }

  /** Null if the credential is unknown, revoked or expired. */
  actor(credential: string, atMs: number): Actor | null {
    const actor = this.#actors.get(credential) ?? this.#compile(credential);
    return actor === null || isExpired(actor, atMs) ? null : actor;
  }

  /** The valid credentials of an identity, in no fixed order. Its logins count unless they had expired by `loginsAtMs`. */
  *actorsOf(identity: string, atMs: number, loginsAtMs: number = atMs): IterableIterator<Actor> {
    for (const credential of this.credentialsOf(identity)) {
      const actor = this.actor(credential, atMs);
      if (actor !== null) yield actor;
    }
    for (const credential of this.logins.of(identity)) {
      const actor = this.actor(credential, loginsAtMs);
      if (actor !== null) yield actor;
    }
  }

  grantsOf(role: string): readonly StoredGrant[] | undefined {
    return role === ADMIN_ROLE ? ADMIN_GRANTS : this.roles.all.get(role);
  }

  isSpent(credential: string): boolean {
    return this.#marks.all.has(credential);
  }

  spend(credential: string): void {
    this.#marks.set(credential, '');
  }

  /** Undefined for a lease that does not exist, or that predates authentication and has not been used since. */
  leaseOwner(leaseId: LeaseId): string | undefined {
    return this.#leaseOwners.all.get(leaseId);
  }

  leaseCountOf(identity: string): number {
    return this.#leaseCounts.get(identity) ?? 0;
  }

  ownLease(leaseId: LeaseId, identity: string): void {
    this.#willChange(leaseId, identity);
    this.#leaseOwners.set(leaseId, identity);
    this.#countLeases(identity, 1);
  }

  endLease(leaseId: LeaseId): void {
    const owner = this.leaseOwner(leaseId);
    if (owner === undefined) return;
    this.#willChange(leaseId, owner);
    this.#leaseOwners.delete(leaseId);
    this.#countLeases(owner, -1);
  }

  takeChanges(): Iterable<StateRowChange> {
    const rows = [this.#marks, this.credentials, this.logins, this.roles, this.#leaseOwners, this.audit].flatMap(
      (part) => part.takeChanges(),
    );
    return {
      *[Symbol.iterator]() {
        for (const encode of rows) yield encode();
      },
    };
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): void {
    const [section] = row.key;
    if (section === SECTIONS.leaseOwners) return this.#countLeases(this.#leaseOwners.restore(row), 1);
    if (section === SECTIONS.logins) return this.logins.restore(row);
    const table = [this.#marks, this.credentials, this.roles].find((each) => each.section === section);
    (table ?? this.audit).restore(row);
    this.#isEnabled = this.#marks.all.has(ENABLED);
  }

  #compile(credential: string): Actor | null {
    const stored = credential === CLUSTER_IDENTITY ? CLUSTER : this.stored(credential);
    if (stored === undefined) return null;
    const roleList = JSON.stringify(stored.roles);
    const permissions =
      this.#permissionsByRoles.get(roleList) ??
      new Permissions(stored.roles.flatMap((role) => this.grantsOf(role) ?? []));
    const actor = { ...stored, credential, permissions };
    this.#permissionsByRoles.set(roleList, permissions);
    this.#actors.set(credential, actor);
    return actor;
  }

  #willChange(leaseId: LeaseId, identity: string): void {
    if (this.#frozen === null) return;
    const { owners, counts } = this.#frozen;
    if (!owners.has(leaseId)) owners.set(leaseId, this.leaseOwner(leaseId));
    if (!counts.has(identity)) counts.set(identity, this.leaseCountOf(identity));
  }

  #countLeases(identity: string, change: number): void {
    const count = this.leaseCountOf(identity) + change;
    if (count === 0) this.#leaseCounts.delete(identity);
    else this.#leaseCounts.set(identity, count);
  }
}

function byIdentity(credentials: ReadonlyMap<string, StoredCredential>): Map<string, string[]> {
  const index = new Map<string, string[]>();
  for (const [credential, { identity }] of credentials)
    if (index.get(identity)?.push(credential) === undefined) index.set(identity, [credential]);
  return index;
}

function readerOf(auth: AuthState, frozen: () => Frozen | null): AuthReader {
  return {
    credentials: auth.credentials,
    logins: auth.logins,
    roles: auth.roles,
    audit: auth.audit,
    get isEnabled() {
      return auth.isEnabled;
    },
    get changeCount() {
      return auth.changeCount;
    },
    actor: (credential, atMs) => auth.actor(credential, atMs),
    actorsOf: (identity, atMs) => auth.actorsOf(identity, atMs),
    stored: (credential) => auth.stored(credential),
    issuerOf: (identity) => auth.issuerOf(identity),
    keysOf: (issuer) => auth.keysOf(issuer),
    grantsOf: (role) => auth.grantsOf(role),
    isSpent: (credential) => auth.isSpent(credential),
    leaseOwner: (leaseId) => {
      const owners = frozen()?.owners;
      return owners?.has(leaseId) === true ? owners.get(leaseId) : auth.leaseOwner(leaseId);
    },
    leaseCountOf: (identity) => frozen()?.counts.get(identity) ?? auth.leaseCountOf(identity),
  };
}
