import {
  checkAuditFilter,
  checkCertificateMapping,
  checkNewToken,
  checkRole,
  InvalidRequest,
  type AuditFilter,
  type AuditResult,
  type CertificateMapping,
  type Grant,
  type IssuedToken,
  type NewToken,
  type RoleInfo,
  type TokenInfo,
} from '@latchkey/contracts';
import {
  ADMIN_ONLY,
  ADMIN_ROLE,
  tokenIdOf,
  type IssueCommand,
  type RoleCommand,
  type StateReader,
  type StoredCredential,
} from '@latchkey/state-machine';
import type { RandomSource } from '../ports/random.js';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import { WireError, wireError } from '../wire/wire-error.js';
import type { AccessControl } from './access-control.js';
import { throwIfDenied } from './denials.js';
import { newToken, principalOf, type Principal } from './principal.js';
import { rolloutAuthors } from './rollout-authors.js';
import { storedGrant, wireGrant, wireMapping, wireToken } from './wire-shapes.js';

/** The audited actions whose target is a namespace. */
const ABOUT_SETTINGS = /^(config|rollout)\./;
export const DEFAULT_AUDIT_LIMIT = 100;

/** `force` allows a change that removes the last administrator. */
type ChangeOptions = { readonly force?: boolean | undefined };
type NewMapping = Omit<CertificateMapping, 'identity'> & { readonly identity?: string | undefined };
type RoleChange = RoleInfo & ChangeOptions & Pick<RoleCommand, 'step'>;

/** Manages tokens, roles and certificate subjects. Every method needs `admin` once authentication is on, and throws WireError. */
export class AuthAdministration {
  constructor(
    private readonly access: AccessControl,
    private readonly reader: Pick<StateReader, 'auth'>,
    private readonly random: RandomSource,
  ) {}

  /** Turns authentication on and creates the first admin token, in one log entry. */
  async enable(principal: Principal): Promise<IssuedToken> {
    await this.begin(principal);
    return this.issueToken(principal, { identity: 'admin', roles: [ADMIN_ROLE] }, 'enable');
  }

  async createToken(principal: Principal, token: NewToken): Promise<IssuedToken> {
    await this.begin(principal, () => checkNewToken(token));
    return this.issueToken(principal, token, 'create');
  }

  /** Lists the tokens, oldest first, including logins and expired ones. */
  async listTokens(principal: Principal): Promise<readonly TokenInfo[]> {
    await this.begin(principal);
    return this.allCredentials()
      .filter(([credential]) => tokenIdOf(credential) !== null)
      .map((entry) => wireToken(...entry))
      .sort((a, b) => a.createdAtMs - b.createdAtMs || (a.id < b.id ? -1 : 1));
  }

  async revokeToken(principal: Principal, id: string, { force = false }: ChangeOptions = {}): Promise<void> {
    await this.begin(principal);
    const [credential] = this.allCredentials().find(([each]) => tokenIdOf(each) === id) ?? [];
    // Not echoed: the caller may have passed the token itself.
    if (credential === undefined) throw wireError('NOT_FOUND', 'no token has this id; the token list shows the ids');
    await this.access.commit(principal, { type: 'authRevoke', credential, force });
  }

  createRole(principal: Principal, name: string, grants: readonly Grant[]): Promise<RoleInfo> {
    return this.changeRole(principal, { step: 'create', name, grants });
  }

  /** Creates the role, or replaces its grants. */
  setRole(principal: Principal, name: string, grants: readonly Grant[], options?: ChangeOptions): Promise<RoleInfo> {
    return this.changeRole(principal, { ...options, step: 'set', name, grants });
  }

  grant(principal: Principal, name: string, grants: readonly Grant[]): Promise<RoleInfo> {
    return this.changeRole(principal, { step: 'grant', name, grants });
  }

  revoke(principal: Principal, name: string, grants: readonly Grant[], options?: ChangeOptions): Promise<RoleInfo> {
    return this.changeRole(principal, { ...options, step: 'revoke', name, grants });
  }

  async deleteRole(principal: Principal, name: string, options?: ChangeOptions): Promise<void> {
    await this.changeRole(principal, { ...options, step: 'delete', name, grants: [] });
  }

  async listRoles(principal: Principal): Promise<readonly RoleInfo[]> {
    await this.begin(principal);
    return [ADMIN_ROLE, ...this.reader.auth.roles.all.keys()].sort().map((name) => this.role(name));
  }

  async mapCertificate(
    principal: Principal,
    { subject, roles, identity = subject }: NewMapping,
    { force = false }: ChangeOptions = {},
  ): Promise<CertificateMapping> {
    await this.begin(principal, () => checkCertificateMapping({ subject, identity, roles }));
    const command = this.issueCommand(principalOf({ certificateSubject: subject }), { identity, roles });
    await this.access.commit(principal, { ...command, force });
    return { subject, identity, roles: command.roles };
  }

  async unmapCertificate(principal: Principal, subject: string, { force = false }: ChangeOptions = {}): Promise<void> {
    await this.begin(principal);
    const { credential } = principalOf({ certificateSubject: subject });
    if (!this.reader.auth.credentials.all.has(credential))
      throw wireError('NOT_FOUND', 'this certificate subject is not mapped');
    await this.access.commit(principal, { type: 'authRevoke', credential, force });
  }

  async listCertificates(principal: Principal): Promise<readonly CertificateMapping[]> {
    await this.begin(principal);
    return [...this.reader.auth.credentials.all]
      .filter(([credential]) => tokenIdOf(credential) === null)
      .map((entry) => wireMapping(...entry))
      .sort((a, b) => (a.subject < b.subject ? -1 : 1));
  }

  async audit(principal: Principal, filter: AuditFilter = {}): Promise<AuditResult> {
    await this.begin(principal, () => checkAuditFilter(filter));
    const { before = Infinity, limit = DEFAULT_AUDIT_LIMIT, action = '' } = filter;
    const identity = bytesOfText(filter.identity ?? '');
    const namespace = bytesOfText(filter.namespace ?? '');
    const all = this.reader.auth.audit.entries();
    const authors = rolloutAuthors(all);
    const matching = all.filter(
      (entry) =>
        entry.id < before &&
        entry.action.startsWith(action) &&
        (identity === '' || entry.identity === identity || authors.get(entry.id) === identity) &&
        (namespace === '' || (ABOUT_SETTINGS.test(entry.action) && entry.target === namespace)),
    );
    const entries = matching.slice(0, limit).map((entry) => ({
      ...entry,
      identity: textOfBytes(entry.identity),
      tokenId: entry.tokenId === '' ? null : entry.tokenId,
      target: textOfBytes(entry.target),
      detail: textOfBytes(entry.detail),
      ...(authors.has(entry.id) && { onBehalfOf: textOfBytes(authors.get(entry.id) ?? '') }),
    }));
    return { entries, more: matching.length > limit };
  }

  /** Catches up, authorizes, and validates the input. */
  private async begin(principal: Principal, validate?: () => void): Promise<void> {
    throwIfDenied(await this.access.confirm(principal, ADMIN_ONLY));
    try {
      validate?.();
    } catch (error) {
      throw error instanceof InvalidRequest ? new WireError(error.body) : error;
    }
  }

  private async issueToken(principal: Principal, terms: NewToken, reason: 'create' | 'enable'): Promise<IssuedToken> {
    const token = newToken(this.random);
    const issued = principalOf({ token });
    try {
      await this.access.commit(principal, { ...this.issueCommand(issued, terms), reason });
    } catch (error) {
      if (!(error instanceof WireError) || error.body.code !== 'OUTCOME_UNKNOWN') throw error;
      // This is the only copy of the token, so find out whether it took effect.
      await this.access.confirm(issued, []);
    }
    const stored = this.reader.auth.credentials.all.get(issued.credential);
    if (stored === undefined)
      throw wireError('OUTCOME_UNKNOWN', 'the token may or may not have been created; check the token list');
    return { token, ...wireToken(issued.credential, stored) };
  }

  private issueCommand({ credential }: Principal, { identity, roles, ttlMs = 0 }: NewToken): IssueCommand {
    for (const role of roles) this.requireRole(role);
    return {
      type: 'authIssue',
      reason: 'create',
      credential,
      identity: bytesOfText(identity),
      roles: [...new Set(roles)],
      ttlMs,
      node: '',
      force: false,
    };
  }

  private async changeRole(principal: Principal, { step, name, grants, force = false }: RoleChange): Promise<RoleInfo> {
    await this.begin(principal, () => checkRole({ name, grants }));
    if (step !== 'create' && step !== 'set') this.requireRole(name);
    try {
      await this.access.commit(principal, { type: 'authRole', step, name, grants: grants.map(storedGrant), force });
    } catch (error) {
      const code = error instanceof WireError && this.reader.auth.roles.all.has(name) ? error.body.code : null;
      if (code === 'CONFLICT' && step === 'create') throw wireError(code, `role ${name} already exists`);
      if (code === 'NOT_FOUND')
        throw wireError(code, `role ${name} has no such grant; give it exactly as the role list shows it`);
      throw error;
    }
    return this.role(name);
  }

  private allCredentials(): (readonly [string, StoredCredential])[] {
    return [...this.reader.auth.credentials.all, ...this.reader.auth.logins.all];
  }

  private requireRole(name: string): void {
    if (this.reader.auth.grantsOf(name) === undefined) throw wireError('NOT_FOUND', `role ${name} does not exist`);
  }

  private role(name: string): RoleInfo {
    return { name, grants: this.reader.auth.grantsOf(name)?.map(wireGrant) ?? [] };
  }
}
