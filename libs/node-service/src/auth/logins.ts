import type { Login } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import {
  BEHAVIOURS,
  CLUSTER_IDENTITY,
  MAX_ISSUER_KEYS_BYTES,
  MAX_LOGINS,
  MAX_LOGINS_PER_IDENTITY,
  MAX_LOGINS_PER_RULE,
  type LoginCommand,
  type Refusal,
  type StateReader,
} from '@latchkey/state-machine';
import type { Proposer } from '../cluster/log/proposer.js';
import type { RandomSource } from '../ports/random.js';
import { bodyOf } from '../wire/failures.js';
import type { ClusterVersion } from '../cluster/upgrade/cluster-version.js';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';
import { errorBodyOfRefusal, WireError, wireError } from '../wire/wire-error.js';
import { newToken, principalOf } from './principal.js';
import { wireToken } from './wire-shapes.js';

/** A write of a client is ordered behind at most this many logins of a node. */
const MAX_PROPOSED_LOGINS = 32;
const MAX_WAITING_LOGINS = 2_000;

/** What a rule gives to a JWT that it admits. */
export type LoginTerms = { readonly identity: string; readonly roles: readonly string[]; readonly ttlMs: number };

/** A JWT that at least one rule admits. */
export type Admission = {
  /** The terms of each rule that admits it, in the order of the rules. */
  readonly terms: readonly [LoginTerms, ...LoginTerms[]];
  /** A short ASCII name of its issuer. */
  readonly issuer: string;
  /** The public keys that this node has fetched from the issuer, or empty. */
  readonly issuerKeys: string;
  /** Whether an identity has the prefix of any rule. */
  readonly hasRule: (identity: string) => boolean;
};

const claimOf = (identity: string): string => identity.slice(identity.indexOf(':'));

type LoginParts = {
  readonly reader: Pick<StateReader, 'auth'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly version: Pick<ClusterVersion, 'require'>;
  readonly random: RandomSource;
  readonly clock: Pick<Clock, 'wallTimeMs'>;
};

/** Issues and extends the tokens of callers whose JWT a front has verified. */
export class Logins {
  private proposedCount = 0;
  private readonly waiting: (() => void)[] = [];

  constructor(private readonly parts: LoginParts) {}

  /** @param extended the token to extend @throws WireError */
  async login(admission: Admission, extended?: string): Promise<Login> {
    const { reader, version, random } = this.parts;
    await version.require('signing in', BEHAVIOURS.release2);
    const token = extended ?? newToken(random);
    const { credential } = principalOf({ token });
    const terms = this.termsFor(credential, admission);
    const { identity, roles, ttlMs } = terms;
    const isExtension = extended !== undefined;
    const { issuer } = admission;
    const fetched = bytesOfText(admission.issuerKeys);
    // Keys that are too large must still replace the stored ones, which the issuer may have withdrawn.
    const keys = fetched.length > MAX_ISSUER_KEYS_BYTES ? '[]' : fetched;
    const issuerKeys = keys === reader.auth.keysOf(issuer) ? '' : keys;
    const command = { isExtension, credential, identity: bytesOfText(identity), issuer, issuerKeys, roles, ttlMs };
    const refusal = await this.propose({ type: 'authLogin', ...command });
    if (refusal !== null) throw this.explained(refusal, terms, isExtension);
    const stored = reader.auth.logins.all.get(credential);
    if (stored === undefined) throw wireError('UNAVAILABLE', 'the token was revoked during the login; retry');
    return { token, ...wireToken(credential, stored), ttlMs };
  }

  /** The keys of an issuer as of its last login, if the token is one of its logins. They may be outdated, so they revive no expired one. */
  storedKeys(token: string, issuer: string): string | undefined {
    const { auth } = this.parts.reader;
    const own = auth.logins.all.get(principalOf({ token }).credential);
    const isValid = own !== undefined && own.expiresAtMs > this.parts.clock.wallTimeMs();
    const keys = isValid && auth.issuerOf(own.identity) === issuer ? auth.keysOf(issuer) : undefined;
    return keys && textOfBytes(keys);
  }

  /**
   * The first terms decide the roles. A token keeps its identity, which owns its client's leases: also if a rule is added
   * in front, and if its rule is gone, as after a renaming, but another admits the same caller of the same issuer.
   */
  private termsFor(credential: string, { terms, issuer, hasRule }: Admission): LoginTerms {
    const { auth } = this.parts.reader;
    const stored = auth.logins.all.get(credential);
    if (stored === undefined) return terms[0];
    const own = textOfBytes(stored.identity);
    const isOrphan = !hasRule(own) && auth.issuerOf(stored.identity) === issuer;
    const isKept = terms.some(({ identity }) => (isOrphan ? claimOf(identity) === claimOf(own) : identity === own));
    return isKept ? { ...terms[0], identity: own } : terms[0];
  }

  /** Extensions go first, so that new logins cannot make a running client lose its token. */
  private async propose(command: LoginCommand): Promise<Refusal | null> {
    const isUrgent = command.isExtension;
    if (this.waiting.length >= MAX_WAITING_LOGINS * (isUrgent ? 2 : 1))
      throw wireError('OVERLOADED', 'too many logins are waiting at this node; retry later');
    if (this.proposedCount < MAX_PROPOSED_LOGINS) this.proposedCount += 1;
    else
      await new Promise<void>(
        (resolve) => void (isUrgent ? this.waiting.unshift(resolve) : this.waiting.push(resolve)),
      );
    try {
      const { outcomes } = await this.parts.proposer.propose([command], { type: 'none', credential: CLUSTER_IDENTITY });
      return outcomes[0]?.type === 'refused' ? outcomes[0] : null;
    } catch (error) {
      const body = bodyOf(error);
      // A token that no caller has received does no harm, so a login may always be repeated.
      throw body.code === 'OUTCOME_UNKNOWN'
        ? wireError('UNAVAILABLE', 'the login was not confirmed; retry')
        : new WireError(body);
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.proposedCount -= 1;
      else next();
    }
  }

  private explained(refusal: Refusal, { identity, roles }: LoginTerms, isExtension: boolean): WireError {
    const refused = (check: string, message: string): WireError => wireError('UNAUTHENTICATED', message, { check });
    const name = JSON.stringify(identity);
    if (refusal.code === 'AUTH_FULL')
      return wireError(
        'TOO_MANY',
        `no room for another login of ${name}: the limit is ${MAX_LOGINS_PER_RULE} per rule, ${MAX_LOGINS} in all, and ${MAX_LOGINS_PER_IDENTITY} per identity, or fewer as those fill up; reuse tokens, or shorten the rule's ttl`,
        { limit: 'logins' },
      );
    if (refusal.code === 'AUTH_EXISTS')
      return refused(
        'identity',
        `a token or certificate subject has the identity ${name}; revoke it, or rename the rule`,
      );
    if (refusal.code !== 'AUTH_NOT_FOUND') return new WireError(errorBodyOfRefusal(refusal));
    if (isExtension)
      return refused('token', `the token is not a login of ${name}, or has been revoked; sign in without it`);
    const missing = roles.filter((role) => this.parts.reader.auth.grantsOf(role) === undefined);
    return refused(
      'roles',
      `the rule for ${name} names a role that does not exist: ${missing.join(', ')}; create it with "latchkey role create"`,
    );
  }
}
