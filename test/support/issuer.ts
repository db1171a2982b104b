import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { exportJWK, generateKeyPair, SignJWT, type CryptoKey, type JWK } from 'jose';
import { stringify } from 'yaml';
import { callNode } from '../../apps/server/src/test-support/http-call.js';
import { TestAuthority } from './certificates.js';
import { scratchDirectory } from './scratch.js';

export const AUDIENCE = 'latchkey-test';

export type SigningKey = { readonly alg: string; readonly kid?: string; readonly privateKey: CryptoKey | Uint8Array };
type Claims = Readonly<Record<string, unknown>>;

export const secondsFromNow = (seconds: number): number => Math.floor(Date.now() / 1_000) + seconds;

/** An issuer of JWTs on loopback, with a CA of its own. */
export class TestIssuer implements Disposable {
  /** While it is set, each request loses its connection. */
  isDown = false;
  keyFetchCount = 0;
  readonly published: JWK[] = [];
  key!: SigningKey;

  private constructor(
    private readonly server: Server,
    private readonly authority: TestAuthority,
  ) {
    server.on('request', (request, response) => {
      if (this.isDown) return void request.socket.destroy();
      const isKeys = request.url === '/keys';
      this.keyFetchCount += Number(isKeys);
      response.end(
        JSON.stringify(isKeys ? { keys: this.published } : { issuer: this.url, jwks_uri: `${this.url}/keys` }),
      );
    });
  }

  static async start(): Promise<TestIssuer> {
    const authority = await TestAuthority.create();
    const server = createServer(await authority.node('issuer').then(({ cert, key }) => ({ cert, key })));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const issuer = new TestIssuer(server, authority);
    issuer.key = await issuer.publishKey();
    return issuer;
  }

  get url(): string {
    return `https://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  async publishKey(alg = 'RS256'): Promise<SigningKey> {
    const { publicKey, privateKey } = await generateKeyPair(alg);
    const kid = crypto.randomUUID();
    this.published.push({ ...(await exportJWK(publicKey)), kid });
    return { alg, kid, privateKey };
  }

  /** Without `claims`, the rule of `rule` admits it. */
  sign(claims: Claims = {}, { privateKey, ...header }: SigningKey = this.key): Promise<string> {
    return new SignJWT({ iss: this.url, aud: AUDIENCE, sub: 'pod', team: 'shop', exp: secondsFromNow(600), ...claims })
      .setProtectedHeader(header)
      .sign(privateKey);
  }

  rule(fields: Claims = {}): Claims {
    const { caFile } = this.authority;
    return {
      name: 'shop',
      issuer: this.url,
      caFile,
      audience: AUDIENCE,
      claims: { team: 'shop' },
      roles: ['shop'],
      ...fields,
    };
  }

  [Symbol.dispose](): void {
    this.server.close().closeAllConnections();
    this.authority.remove();
  }
}

/** Writes the file at once, and returns its path. */
export function writeTrustFile(rules: unknown, path = join(scratchDirectory(), 'trust.yaml')): string {
  writeFileSync(`${path}.new`, typeof rules === 'string' ? rules : stringify(rules));
  renameSync(`${path}.new`, path);
  return path;
}

export const logIn = (url: string, jwt: string, token?: unknown): ReturnType<typeof callNode> =>
  callNode(url, 'POST', '/v1/auth/login', { jwt, token });
