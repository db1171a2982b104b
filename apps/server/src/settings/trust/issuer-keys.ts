import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { createLocalJWKSet, errors, jwtVerify, type JWK, type JWTPayload, type JWTVerifyGetKey } from 'jose';
import { wireError, type PartLogger } from '@latchkey/node-service';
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

/** Finds the keys that the cluster has stored, by the `id` of their issuer. */
export type StoredKeys = (issuerId: string) => string | undefined;

/** The last keys that an issuer has published. They are fetched before they are needed, and kept through an outage. */
export class IssuerKeys {
  /** The discovery document. */
  metadata: { readonly issuer: string } | null = null;
  /** The fetched keys as a JSON list, in the same order on every node. Empty before the first fetch. */
  text = '';
  /** Why the last fetch failed. */
  problem: string | null = null;
  readonly id: string;
  private keys: JWTVerifyGetKey = createLocalJWKSet({ keys: [] });
  /** Every key that this node has fetched, as JSON. One that is not in `keys` has been withdrawn. */
  private readonly seen = new Set<string>();
  private fetching: Promise<void> | null = null;
  private fetchedAtMs = -Infinity;

  constructor(
    public issuer: Issuer,
    private readonly logger: PartLogger,
  ) {
    this.id = createHash('sha256').update(issuer.url).digest('base64url');
  }

  /** Whether the last fetch has succeeded. */
  get isCurrent(): boolean {
    return this.metadata !== null && this.problem === null;
  }

  refreshIfDue(): void {
    if (performance.now() - this.fetchedAtMs >= (this.problem === null ? REFRESH_MS : RETRY_MS))
      void this.refresh().catch(() => undefined);
  }

  /** Resolves to the discovery document. @throws WireError UNAVAILABLE */
  async refresh(): Promise<{ readonly issuer: string }> {
    await (this.fetching ??= this.fetchAfterCooldown().finally(() => (this.fetching = null)));
    if (this.problem !== null || this.metadata === null) throw wireError('UNAVAILABLE', this.problem ?? '');
    return this.metadata;
  }

  /**
   * Checks the signature and the times.
   * @param stored is asked only while this node cannot fetch the keys itself
   * @throws an error of `jose`; WireError UNAVAILABLE if the key may be a new one
   */
  async verify(jwt: string, stored?: StoredKeys): Promise<JWTPayload> {
    const text = this.isCurrent ? undefined : stored?.(this.id);
    try {
      return await this.verifyWith(jwt, text === undefined ? this.keys : this.keysWith(JSON.parse(text)));
    } catch (error) {
      // A new key may have the id of an old one, or none.
      if (!(error instanceof errors.JWSSignatureVerificationFailed || error instanceof errors.JWKSNoMatchingKey))
        throw error;
      await this.refresh();
      return this.verifyWith(jwt, this.keys);
    }
  }

  /** Another node may have fetched a new key just before the outage. */
  private keysWith(stored: readonly JWK[]): JWTVerifyGetKey {
    const unseen = stored.filter((key) => !this.seen.has(JSON.stringify(key)));
    return createLocalJWKSet({ keys: [...JSON.parse(this.text || '[]'), ...unseen] });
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
    await delay(Math.max(0, this.fetchedAtMs + COOLDOWN_MS - performance.now()));
    const { url } = this.issuer;
    try {
      const metadata = await this.fetchJson(`${url.replace(/\/$/, '')}/.well-known/openid-configuration`);
      if (metadata.issuer !== url)
        throw new Error(`its discovery document names the issuer ${JSON.stringify(metadata.issuer)}`);
      const published = await this.fetchJson(metadata.jwks_uri);
      this.keys = createLocalJWKSet(published);
      const texts: string[] = published.keys.map((key: unknown) => JSON.stringify(key)).sort();
      for (const text of texts) this.seen.add(text);
      this.text = `[${texts.join(',')}]`;
      this.metadata = metadata;
      if (this.problem !== null) this.logger.info(`fetched the keys of the issuer ${url}`);
      this.problem = null;
    } catch (error) {
      const problem = `cannot fetch the keys of the issuer ${url}: ${messageOf(error)}`;
      if (problem !== this.problem) this.logger.warn(problem);
      this.problem = problem;
    }
    this.fetchedAtMs = performance.now();
  }

  private async fetchJson(url: string): Promise<ReturnType<typeof JSON.parse>> {
    const response = await fetchFromIssuer(this.issuer, url);
    const hint = response.status === 401 || response.status === 403 ? "; check the rule's bearerFile" : '';
    if (response.status !== 200) throw new Error(`${url} responded with HTTP status ${response.status}${hint}`);
    return response.json().catch(() => Promise.reject(new Error(`the response of ${url} is not JSON`)));
  }
}
