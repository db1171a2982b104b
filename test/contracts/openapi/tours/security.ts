import type { TestIssuer } from '../../../support/issuer.js';
import type { CheckedApi } from '../checked-api.js';

const bearer = ({ token }: Record<string, unknown>): Record<string, string> => ({
  authorization: `Bearer ${String(token)}`,
});

/** Leaves authentication on, and `api` with an admin token. */
export async function tourAccess(api: CheckedApi): Promise<void> {
  await api.ok('getAuth');
  api.headers = bearer(await api.ok('enableAuth'));
  await api.fails('CONFLICT', 'enableAuth');
  await api.ok('getAuth');
  const [name, subject] = ['reader', 'CN=worker'];
  const grants = [{ permission: 'read', resource: 'config', name: 'app' }];
  await api.ok('createRole', { body: { name } });
  await api.fails('CONFLICT', 'createRole', { body: { name } });
  for (const id of ['addGrants', 'removeGrants', 'setRole']) await api.ok(id, { name, body: { grants } });
  const issued = await api.ok('createToken', { body: { identity: 'worker', roles: [name], ttlMs: 600_000 } });
  await api.fails('PERMISSION_DENIED', 'listTokens', {}, bearer(issued));
  await api.fails('PERMISSION_DENIED', 'putKey', { key: 'a', body: { value: '' } }, bearer(issued));
  const rotated = await api.ok('rotateToken', { id: issued['id'], body: {} });
  await api.ok('mapCertificate', { body: { subject, roles: [name] } });
  for (const id of ['listRoles', 'listTokens', 'listCertificates']) await api.ok(id);
  await api.ok('unmapCertificate', { subject });
  for (const { id } of [issued, rotated]) await api.ok('revokeToken', { id });
  await api.fails('NOT_FOUND', 'revokeToken', { id: issued['id'] });
  await api.ok('deleteRole', { name, force: false });
  await api.fails('NOT_FOUND', 'deleteRole', { name });
  await api.ok('getAuditLog', { limit: 50 });
}

export async function tourLogin(api: CheckedApi, issuer: TestIssuer): Promise<void> {
  await api.ok('getLoginOptions');
  await api.fails('UNAUTHENTICATED', 'login', { body: { jwt: await issuer.sign({ team: 'other' }) } });
  await api.ok('login', { body: { jwt: await issuer.sign() } });
}

export async function tourSecrets(api: CheckedApi): Promise<void> {
  const [namespace, key] = ['vault', 'password'];
  const { revision } = await api.ok('setSetting', { namespace, key, body: { value: 'a', secret: true } });
  await api.ok('changeSettings', { namespace, body: { changes: [{ key, value: 'b', secret: true }] } });
  await api.ok('getSetting', { namespace, key, reveal: true });
  for (const reveal of [false, true]) {
    await api.ok('getSettingHistory', { namespace, key, reveal });
    await api.ok('diffNamespace', { namespace, from: revision, reveal });
    await api.ok('exportNamespace', { namespace, reveal });
    await api.events('watchSettings', { namespace, fromRevision: revision, reveal }, 2);
  }
  await api.ok('listEncryptionKeys');
  await api.ok('reencryptSecrets');
}
