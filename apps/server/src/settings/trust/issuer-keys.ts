import { setTimeout as delay } from 'node:timers/promises';
import { createLocalJWKSet, errors, jwtVerify, type JWTPayload, type JWTVerifyGetKey } from 'jose';
import { wireError, type PartLogger } from '@latchkey/node-service';
import { messageOf } from '@latchkey/text';
import { fetchFromIssuer } from './issuer-fetch.js';
import type { Issuer } from './trust-rules.js';

/** A key that the issuer has withdrawn is accepted for at most this long, unless the issuer cannot be reached. */
const REFRESH_MS = 300_000;
const RETRY_MS = 5_000;
/** JWTs with unknown keys, which anyone can send, cause at most one fetch in this time. */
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

/** The last keys that an issuer has published. They are fetched before they are needed, and kept through an outage. */
export class IssuerKeys {
  /** The discovery document. */
  metadata: { readonly issuer: string } | null = null;
  private keys: JWTVerifyGetKey = createLocalJWKSet({ keys: [] });
  private fetching: Promise<void> | null = null;
  private fetchedAtMs = -Infinity;
  /** Why the last fetch failed. */
  private problem: string | null = null;

  constructor(
    public issuer: Issuer,
    private readonly logger: PartLogger,
  ) {}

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

  /** Checks the signature and the times. @throws an error of `jose`; WireError UNAVAILABLE if the key may be a new one */
  async verify(jwt: string, hasKeyId: boolean): Promise<JWTPayload> {
    try {
      return await this.verifyWithKnown(jwt);
    } catch (error) {
      const isOtherKey = !hasKeyId && error instanceof errors.JWSSignatureVerificationFailed;
      if (!isOtherKey && !(error instanceof errors.JWKSNoMatchingKey)) throw error;
      await this.refresh();
      return this.verifyWithKnown(jwt);
    }
  }

  private async verifyWithKnown(jwt: string): Promise<JWTPayload> {
    try {
      return (await jwtVerify(jwt, this.keys, VERIFY_OPTIONS)).payload;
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
      this.keys = createLocalJWKSet(await this.fetchJson(metadata.jwks_uri));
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
