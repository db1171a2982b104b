import * as z from 'zod';
import { GRANT_PERMISSIONS, GRANT_RESOURCES } from '@latchkey/contracts';
import { named, type OperationGroup } from './operation.js';
import { more, revision } from './shared-schemas.js';

const identity = z.string();
const roles = z.array(z.string());
const expiresAtMs = z.int().nullable().describe('Milliseconds since 1970; null if it does not expire.');
const CHANGE_ERRORS = ['NOT_FOUND', 'CONFLICT'] as const;

const grants = z.array(
  named(
    'RoleGrant',
    z.object({
      permission: z.enum(GRANT_PERMISSIONS),
      resource: z.enum(GRANT_RESOURCES).optional().describe('Required, with `name`, unless the permission is admin.'),
      name: z.string().optional().describe('A key prefix, namespace, lock or election. A final * matches any ending.'),
    }),
  ),
);
const Role = named('Role', z.object({ name: z.string(), grants }));
const Token = named('Token', z.object({ id: z.string(), identity, roles, createdAtMs: z.int(), expiresAtMs }));
const IssuedToken = named(
  'IssuedToken',
  Token.extend({ token: z.string().describe('The bearer token. It is returned only once.') }),
);
const CertificateMapping = named('CertificateMapping', z.object({ subject: z.string(), identity, roles }));
const Caller = z.object({ identity, admin: z.boolean(), roles, grants, expiresAtMs });
const AuditEntry = named(
  'AuditEntry',
  z.object({
    id: z.int(),
    atMs: z.int(),
    revision,
    identity,
    tokenId: z.string().nullable(),
    action: z.string(),
    target: z.string(),
    detail: z.string(),
  }),
);
const EncryptionKey = z.object({
  id: z.string(),
  loaded: z.boolean().describe('Whether the responding node has the key.'),
  current: z.int().describe('Current values that are encrypted with it.'),
  history: z.int().describe('Past versions that are encrypted with it.'),
});

export const ACCESS: OperationGroup = {
  tag: 'Access',
  description: 'Tokens, roles, client certificates and the audit log. All but GET /v1/auth need the admin permission.',
  operations: {
    'GET /v1/auth': {
      id: 'getAuth',
      summary: 'Show whether authentication is on, and who the caller is',
      isPublic: true,
      response: Caller.partial().extend({ enabled: z.boolean() }),
    },
    'POST /v1/auth/enable': {
      id: 'enableAuth',
      summary: 'Turn authentication on and issue an admin token',
      description: 'It cannot be turned off again.',
      response: IssuedToken,
      errors: ['CONFLICT'],
    },
    'GET /v1/auth/tokens': { id: 'listTokens', summary: 'List tokens', response: z.object({ tokens: z.array(Token) }) },
    'POST /v1/auth/tokens': {
      id: 'createToken',
      summary: 'Issue a token',
      response: IssuedToken,
      errors: CHANGE_ERRORS,
    },
    'POST /v1/auth/tokens/{id}/rotate': {
      id: 'rotateToken',
      summary: 'Issue a token with the same identity and roles',
      description: 'The old token stays valid until it is revoked.',
      response: IssuedToken,
      errors: CHANGE_ERRORS,
    },
    'DELETE /v1/auth/tokens/{id}': {
      id: 'revokeToken',
      summary: 'Revoke a token',
      response: Token.pick({ id: true }),
      errors: CHANGE_ERRORS,
    },
    'GET /v1/auth/roles': { id: 'listRoles', summary: 'List roles', response: z.object({ roles: z.array(Role) }) },
    'POST /v1/auth/roles': { id: 'createRole', summary: 'Create a role', response: Role, errors: ['CONFLICT'] },
    'PUT /v1/auth/roles/{name}': {
      id: 'setRole',
      summary: 'Create or replace a role',
      response: Role,
      errors: ['CONFLICT'],
    },
    'DELETE /v1/auth/roles/{name}': {
      id: 'deleteRole',
      summary: 'Delete a role',
      response: Role.pick({ name: true }),
      errors: CHANGE_ERRORS,
    },
    'POST /v1/auth/roles/{name}/grant': {
      id: 'addGrants',
      summary: 'Add grants to a role',
      response: Role,
      errors: CHANGE_ERRORS,
    },
    'POST /v1/auth/roles/{name}/revoke': {
      id: 'removeGrants',
      summary: 'Remove grants from a role',
      response: Role,
      errors: CHANGE_ERRORS,
    },
    'GET /v1/auth/certificates': {
      id: 'listCertificates',
      summary: 'List mapped certificate subjects',
      response: z.object({ certificates: z.array(CertificateMapping) }),
    },
    'PUT /v1/auth/certificates': {
      id: 'mapCertificate',
      summary: 'Map a certificate subject to roles',
      response: CertificateMapping,
      errors: CHANGE_ERRORS,
    },
    'DELETE /v1/auth/certificates': {
      id: 'unmapCertificate',
      summary: 'Remove the mapping of a subject',
      response: CertificateMapping.pick({ subject: true }),
      errors: CHANGE_ERRORS,
    },
    'GET /v1/audit': {
      id: 'getAuditLog',
      summary: 'Read the audit log, newest first',
      response: z.object({ entries: z.array(AuditEntry), more }),
    },
  },
};

export const SECRETS: OperationGroup = {
  tag: 'Secrets',
  description: 'Rotation of the keys that encrypt secret settings.',
  operations: {
    'GET /v1/secrets/keys': {
      id: 'listEncryptionKeys',
      summary: 'Show which encryption keys are in use',
      response: z.object({
        nodeId: z.string(),
        activeKeyId: z.string().nullable(),
        encryptionKeys: z.array(EncryptionKey),
      }),
    },
    'POST /v1/secrets/reencrypt': {
      id: 'reencryptSecrets',
      summary: 'Encrypt a batch of secrets with the active key',
      description: 'Repeat it while `more` is true.',
      response: z.object({ reencrypted: z.int(), more: z.boolean(), skipped: z.array(z.string()) }),
      errors: ['SECRET_UNAVAILABLE', 'QUOTA_EXCEEDED'],
    },
  },
};
