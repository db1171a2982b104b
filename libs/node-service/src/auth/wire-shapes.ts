import type { CertificateMapping, Grant, TokenInfo } from '@latchkey/contracts';
import { CERTIFICATE_PREFIX, tokenIdOf, type StoredCredential, type StoredGrant } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../wire/key-text.js';

export const storedGrant = (grant: Grant): StoredGrant =>
  grant.permission === 'admin'
    ? { permission: 'admin', resource: 'key', name: '' }
    : { ...grant, name: bytesOfText(grant.name) };

export const wireGrant = ({ permission, resource, name }: StoredGrant): Grant =>
  permission === 'admin' ? { permission } : { permission, resource, name: textOfBytes(name) };

export const wireToken = (
  credential: string,
  { identity, roles, createdAtMs, expiresAtMs }: StoredCredential,
): TokenInfo => ({
  id: tokenIdOf(credential) ?? '',
  identity: textOfBytes(identity),
  roles,
  createdAtMs,
  expiresAtMs: expiresAtMs === 0 ? null : expiresAtMs,
});

export const wireMapping = (credential: string, { identity, roles }: StoredCredential): CertificateMapping => ({
  subject: textOfBytes(credential.slice(CERTIFICATE_PREFIX.length)),
  identity: textOfBytes(identity),
  roles,
});
