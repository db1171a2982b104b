import * as z from 'zod';
import { GRANT_PERMISSIONS, GRANT_RESOURCES } from '@latchkey/contracts';
import { more, revision } from './shared-schemas.js';

const identity = z.string();
const roles = z.array(z.string());
const expiresAtMs = z.int().nullable().describe('Milliseconds since 1970; null if it does not expire.');

export const RoleGrant = z.object({
  permission: z.enum(GRANT_PERMISSIONS),
  resource: z.enum(GRANT_RESOURCES).optional().describe('Required, with `name`, unless the permission is admin.'),
  name: z.string().optional().describe('A key prefix, namespace, lock or election. A final * matches any ending.'),
});
const grants = z.array(RoleGrant);
export const Role = z.object({ name: z.string(), grants });
export const ListRolesResponse = z.object({ roles: z.array(Role) });
export const DeleteRoleResponse = Role.pick({ name: true });

export const Token = z.object({ id: z.string(), identity, roles, createdAtMs: z.int(), expiresAtMs });
export const IssuedToken = Token.extend({ token: z.string().describe('The bearer token. It is returned only once.') });
export const ListTokensResponse = z.object({ tokens: z.array(Token) });
export const RevokeTokenResponse = Token.pick({ id: true });

export const CertificateMapping = z.object({ subject: z.string(), identity, roles });
export const ListCertificatesResponse = z.object({ certificates: z.array(CertificateMapping) });
export const UnmapCertificateResponse = CertificateMapping.pick({ subject: true });

export const GetAuthResponse = z
  .object({ identity, admin: z.boolean(), roles, grants, expiresAtMs })
  .partial()
  .extend({ enabled: z.boolean() });

export const AuditEntry = z.object({
  id: z.int(),
  atMs: z.int(),
  revision,
  identity,
  tokenId: z.string().nullable(),
  action: z.string(),
  target: z.string(),
  detail: z.string(),
  onBehalfOf: z
    .string()
    .optional()
    .describe("For the cluster's promotion of a roll-out and its change: the identity that started the roll-out."),
});
export const GetAuditLogResponse = z.object({ entries: z.array(AuditEntry), more });
