import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';

export const LOGIN_ROLE = 'service';

/** Serves an issuer's keys on loopback until the process ends, and writes a trust file for it. @returns a JWT that it admits */
export async function startIssuer(trustFile: string): Promise<string> {
  const { publicKey, privateKey } = await generateKeyPair('RS256');
  const keys = [await exportJWK(publicKey)];
  // One document serves as both the discovery document and the key set.
  const server = createServer((_request, response) => response.end(JSON.stringify({ issuer, jwks_uri: issuer, keys })));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const issuer: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const claims = { sub: 'pod' };
  const rule = { name: 'bench', issuer, audience: 'latchkey', claims, roles: [LOGIN_ROLE] };
  await writeFile(trustFile, JSON.stringify([rule]));
  return new SignJWT({ ...claims, iss: issuer, aud: rule.audience })
    .setProtectedHeader({ alg: 'RS256' })
    .setExpirationTime('1h')
    .sign(privateKey);
}
