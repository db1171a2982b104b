import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import type { LoginOptions } from '@latchkey/contracts';
import { times, type LimitCase } from '../limit-case.js';

const TRUST_FILE = join(tmpdir(), `latchkey-limits-trust-${process.pid}.yaml`);
const ADMIN_TOKEN = randomBytes(24).toString('hex');
const AUDIENCE = 'limits';
const LOGINS_IN_FLIGHT = 50;

/** An issuer on loopback, which lasts until the process ends. */
async function startIssuer(): Promise<{ readonly url: string; readonly jwt: string }> {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const server = createServer().listen(0, '127.0.0.1').unref();
  await once(server, 'listening');
  const url = `http://127.0.0.1:${Object(server.address()).port}`;
  const keys = [await exportJWK(publicKey)];
  const document = JSON.stringify({ issuer: url, jwks_uri: url, authorization_endpoint: url, keys });
  server.on('request', (_request, response) => response.setHeader('connection', 'close').end(document));
  const unsigned = new SignJWT({ iss: url, aud: AUDIENCE, sub: 'pod' }).setProtectedHeader({ alg: 'ES256' });
  return { url, jwt: await unsigned.setExpirationTime('1h').sign(privateKey) };
}

export const LOGINS_CASE: LimitCase = {
  name: 'logins',
  drives: ['GET /v1/auth/login', 'POST /v1/auth/login', 'POST /v1/auth/login/begin', 'POST /v1/auth/login/finish'],
  unit: 'logins of one identity',
  sizes: { tenfold: 500, limit: 5_000 },
  // A node does not start without its file.
  get settings(): Readonly<Record<string, string>> {
    writeFileSync(TRUST_FILE, '[]');
    process.once('exit', () => rmSync(TRUST_FILE, { force: true }));
    return { LATCHKEY_BOOTSTRAP_TOKEN: ADMIN_TOKEN, LATCHKEY_TRUST_FILE: TRUST_FILE };
  },
  prepare: async ({ caller }, size) => {
    const { url, jwt } = await startIssuer();
    await caller.http('POST /v1/auth/roles', { name: 'pods' });
    const rule = { name: 'pods', issuer: url, audience: AUDIENCE, claims: { sub: 'pod' }, roles: ['pods'] };
    writeFileSync(TRUST_FILE, JSON.stringify([{ ...rule, identityClaim: 'sub', dashboard: true }]));
    while (!(await caller.http<LoginOptions>('GET /v1/auth/login')).dashboard) await delay(100);
    const page = { pageUrl: `${caller.url}/ui/` };
    return async () => {
      await caller.http('GET /v1/auth/login');
      for (let from = 0; from < size; from += LOGINS_IN_FLIGHT)
        await Promise.all(times(LOGINS_IN_FLIGHT, () => caller.http('POST /v1/auth/login', { jwt })));
      await caller.http('POST /v1/auth/login/begin', page);
      // Without the browser's cookie.
      await caller.http('POST /v1/auth/login/finish', page, { status: 401 });
    };
  },
};
