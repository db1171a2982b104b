import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { createLocalJWKSet, errors, jwtVerify, type JWTPayload, type JWTVerifyGetKey } from 'jose';
import { wireError, type Logins, type PartLogger } from '@latchkey/node-service';
import { messageOf } from '@latchkey/text';
import { fetchFromIssuer } from './issuer-fetch.js';
import type { Issuer } from './trust-rules.js';

/** A key that the issuer has withdrawn is accepted for at most this long, unless the issuer cannot be reached. */
const REFRESH_MS = 300_000;
const RETRY_MS = 5_000;
/** JWTs that no known key has signed, which anyone can send, cause at most one fetch in this time. */
const COOLDOWN_MS = 1_000;
const VERIFY_OPTIONS = {
  // With a symmetric algorithm, whoever can verify a JWT can also sign one.
  algorithms: ['RS', 'PS', 'ES']
    .flatMap((family) => [256, 384, 512].map((bits) => family + bits))
    .concat('EdDSA', 'Ed25519'),
  requiredClaims: ['exp'],
  // A new JWT is not valid yet by a clock that is behind the issuer's.
  clockTolerance: 5,
};

export type KeyStore = Pick<Logins, 'isValid' | 'keysAfter' | 'storeKeys'>;

/** The last keys of an issuer that any node has fetched. They are fetched before they are needed, and kept through an outage. */
export class IssuerKeys {
  /** The discovery document. Null until this node has fetched the keys itself. */
  metadata: { readonly issuer: string } | null = null;
  /** Why the last fetch failed. */
  problem: string | null = null;
  readonly id: string;
  private keys: JWTVerifyGetKey = createLocalJWKSet({ keys: [] });
  /** `keys` as a JSON list, in the same order on every node. */
  private published = { keys: '', fetchedAtMs: 0 };
  private storing: Promise<void> | null = null;
  private fetching: Promise<void> | null = null;
  private triedAtMs = -Infinity;

  constructor(
    public issuer: Issuer,
    private readonly logger: PartLogger,
    private readonly store: () => KeyStore | null,
  ) {
    this.id = createHash('sha256').update(issuer.url).digest('base64url');
  }

  poll(): void {
    void this.share();
    if (performance.now() - this.triedAtMs >= (this.problem === null ? REFRESH_MS : RETRY_MS))
      void this.refresh().catch(() => undefined);
  }

  /** Resolves to the discovery document. @throws WireError UNAVAILABLE */
  async refresh(): Promise<{ readonly issuer: string }> {
    await (this.fetching ??= this.fetchAfterCooldown().finally(() => (this.fetching = null)));
    await this.share();
    if (this.problem !== null || this.metadata === null) throw wireError('UNAVAILABLE', this.problem ?? '');
    return this.metadata;
  }

  /**
   * Checks the signature and the times.
   * @param extended the token that the JWT is to extend
   * @throws an error of `jose`; WireError UNAVAILABLE if the key may be a new one
   */
  async verify(jwt: string, extended?: string): Promise<JWTPayload> {
    // Stored keys may be of any age. A node without its own uses them only in an outage, and only for a valid token.
    if (this.metadata === null && !(this.problem !== null && extended && (await this.store()?.isValid(extended))))
      await this.refresh();
    await this.share();
    try {
      return await this.verifyWith(jwt, this.keys);
    } catch (error) {
      // A new key may have the id of an old one, or none.
      if (!(error instanceof errors.JWSSignatureVerificationFailed || error instanceof errors.JWKSNoMatchingKey))
        throw error;
      await this.refresh();
      return this.verifyWith(jwt, this.keys);
    }
  }

  /** Takes the cluster's keys if they are newer, and otherwise stores its own. After a failure, the next poll tries again. */
  private async share(): Promise<void> {
    const store = this.store();
    if (store === null) return;
    const newer = store.keysAfter(this.id, this.published.fetchedAtMs);
    if (newer !== null) [this.published, this.keys] = [newer, createLocalJWKSet({ keys: JSON.parse(newer.keys) })];
    await (this.storing ??= store
      .storeKeys(this.id, this.published)
      .catch(() => undefined)
      .finally(() => (this.storing = null)));
  }

  private async verifyWith(jwt: string, keys: JWTVerifyGetKey): Promise<JWTPayload> {
    try {
      return (await jwtVerify(jwt, keys, VERIFY_OPTIONS)).payload;
    } catch (error) {
      if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
      for await (const key of error) {
        const result = await jwtVerify(jwt, key, VERIFY_OPTIONS).catch((failure: unknown) => {
          if (!(failure instanceof errors.JWSSignatureVerificationFailed)) throw failure;
        });
        if (result !== undefined) return result.payload;
      }
      throw new errors.JWSSignatureVerificationFailed();
    }
  }

  private async fetchAfterCooldown(): Promise<void> {
    await delay(Math.max(0, this.triedAtMs + COOLDOWN_MS - performance.now()));
    const { url } = this.issuer;
    // Later than the known keys, also if they come from a node whose clock is ahead.
    const fetchedAtMs = Math.max(Date.now(), this.published.fetchedAtMs + 1);
    try {
      const metadata = await this.fetchJson(`${url.replace(/\/$/, '')}/.well-known/openid-configuration`);
      if (metadata.issuer !== url)
        throw new Error(`its discovery document names the issuer ${JSON.stringify(metadata.issuer)}`);
      const published = await this.fetchJson(metadata.jwks_uri);
      this.keys = createLocalJWKSet(published);
      const texts: string[] = published.keys.map((key: unknown) => JSON.stringify(key)).sort();
      this.published = { keys: `[${texts.join(',')}]`, fetchedAtMs };
      this.metadata = metadata;
      if (this.problem !== null) this.logger.info(`fetched the keys of the issuer ${url}`);
      this.problem = null;
    } catch (error) {
      const problem = `cannot fetch the keys of the issuer ${url}: ${messageOf(error)}`;
      if (problem !== this.problem) this.logger.warn(problem);
      this.problem = problem;
    }
    this.triedAtMs = performance.now();
  }

  private async fetchJson(url: string): Promise<ReturnType<typeof JSON.parse>> {
    const response = await fetchFromIssuer(this.issuer, url);
    const hint = response.status === 401 || response.status === 403 ? "; check the rule's bearerFile" : '';
    if (response.status !== 200) throw new Error(`${url} responded with HTTP status ${response.status}${hint}`);
    return response.json().catch(() => Promise.reject(new Error(`the response of ${url} is not JSON`)));
  }
}
