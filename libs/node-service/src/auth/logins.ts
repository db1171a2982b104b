import type { Login } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import {
  BEHAVIOURS,
  CLUSTER_IDENTITY,
  MAX_ISSUER_KEYS_BYTES,
  MAX_LOGINS,
  MAX_LOGINS_PER_IDENTITY,
  MAX_LOGINS_PER_RULE,
  type IssuerKeySet,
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
  /** Those of the first such rule. */
  readonly terms: LoginTerms;
  /** A short ASCII name of its issuer. */
  readonly issuer: string;
  /** Whether the JWT names the caller that an identity of the same issuer stands for. */
  readonly isCallerOf: (identity: string) => boolean;
};

const AS_CLUSTER = { type: 'none', credential: CLUSTER_IDENTITY } as const;

type LoginParts = {
  readonly reader: Pick<StateReader, 'auth'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly version: Pick<ClusterVersion, 'current' | 'require'>;
  readonly readBarrier: () => Promise<unknown>;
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
    const isExtension = extended !== undefined;
    // This node may be behind, and the token's identity decides the terms.
    if (isExtension && !reader.auth.logins.all.has(credential)) await this.catchUp();
    const terms = this.termsFor(credential, admission);
    const { identity, roles, ttlMs } = terms;
    const command = { isExtension, credential, identity: bytesOfText(identity), roles, ttlMs };
    const refusal = await this.propose({ type: 'authLogin', issuer: admission.issuer, ...command });
    if (refusal !== null) throw this.explained(refusal, terms, isExtension);
    const stored = reader.auth.logins.all.get(credential);
    if (stored === undefined) throw wireError('UNAVAILABLE', 'the token was revoked during the login; retry');
    return { token, ...wireToken(credential, stored), ttlMs };
  }

  /** Whether the token is a login that has not expired. Afterwards, the stored keys are up to date too. @throws WireError */
  async isValid(token: string): Promise<boolean> {
    await this.catchUp();
    const own = this.parts.reader.auth.logins.all.get(principalOf({ token }).credential);
    return own !== undefined && own.expiresAtMs > this.parts.clock.wallTimeMs();
  }

  /** The stored keys of an issuer, if they were fetched after the given time. */
  keysAfter(issuer: string, afterMs: number): IssuerKeySet | null {
    const { keys, fetchedAtMs } = this.parts.reader.auth.keysOf(issuer);
    return keys !== '' && fetchedAtMs > afterMs ? { keys: textOfBytes(keys), fetchedAtMs } : null;
  }

  /** Writes nothing if the stored keys are the same or newer. @throws ReplicaError, WireError */
  async storeKeys(issuer: string, { keys: text, fetchedAtMs }: IssuerKeySet): Promise<void> {
    const { reader, proposer, version } = this.parts;
    const bytes = bytesOfText(text);
    // Keys that are too large must still remove the stored ones, which the issuer may have withdrawn.
    const keys = bytes.length > MAX_ISSUER_KEYS_BYTES ? '' : bytes;
    const isNews = (stored = reader.auth.keysOf(issuer)): boolean =>
      stored.keys !== keys && stored.fetchedAtMs < fetchedAtMs;
    if (version.current < BEHAVIOURS.release2 || !isNews()) return;
    await this.catchUp();
    if (isNews()) await proposer.propose([{ type: 'authIssuerKeys', issuer, keys, fetchedAtMs }], AS_CLUSTER);
  }

  private async catchUp(): Promise<void> {
    await this.parts.readBarrier().catch((error: unknown) => Promise.reject(new WireError(bodyOf(error))));
  }

  /** A token keeps its identity, which owns its client's leases, whichever rule admits the same caller now. */
  private termsFor(credential: string, { terms, issuer, isCallerOf }: Admission): LoginTerms {
    const { auth } = this.parts.reader;
    const own = auth.logins.all.get(credential)?.identity;
    const isKept = own !== undefined && auth.issuerOf(own) === issuer && isCallerOf(textOfBytes(own));
    return isKept ? { ...terms, identity: textOfBytes(own) } : terms;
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
      const { outcomes } = await this.parts.proposer.propose([command], AS_CLUSTER);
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
