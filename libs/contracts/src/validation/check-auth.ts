import {
  GRANT_PERMISSIONS,
  GRANT_RESOURCES,
  type AuditFilter,
  type CertificateMapping,
  type NewToken,
  type RoleInfo,
} from '../operations/auth.js';
import { MAX_GRANTS_PER_ROLE, MAX_QUEUE_NAME_BYTES, MAX_TOKEN_TTL_MS } from '../limits.js';
import { checkInteger, checkNoOthers, checkObject, checkOneOf, checkPositive, checkText } from './field-checks.js';
import { refuse } from './invalid-request.js';

export const MAX_IDENTITY_BYTES = 128;
export const MAX_SUBJECT_BYTES = 256;
export const MAX_ROLES_PER_CREDENTIAL = 16;
export const TOKEN_TTLS_MS = { min: 100, max: MAX_TOKEN_TTL_MS };
export const AUDIT_PAGE_SIZES = { min: 1, max: 1_000 };
export const MAX_ROLE_NAME_CHARACTERS = 64;
const ROLE_NAME = new RegExp(`^\\w[\\w.:@-]{0,${MAX_ROLE_NAME_CHARACTERS - 1}}$`);
const GRANT_FIELDS = new Set(['permission', 'resource', 'name']);
const PERMISSIONS_BY_RESOURCE: Readonly<Record<string, readonly string[]>> = {
  key: ['read', 'write'],
  'key-tree': ['read', 'write'],
  config: ['read', 'write', 'reveal', 'plan'],
  lock: ['read', 'write', 'lock'],
  election: ['read', 'write', 'lock'],
};

/** @throws InvalidRequest */
export function checkRole({ name, grants }: RoleInfo): void {
  checkRoleName(name, 'name');
  if (name === 'admin') refuse('name', 'the role admin is built in and cannot be changed');
  if (!Array.isArray(grants) || grants.length > MAX_GRANTS_PER_ROLE)
    refuse('grants', `must be a list of at most ${MAX_GRANTS_PER_ROLE} grants`);
  for (const [index, grant] of grants.entries()) checkGrant(grant, `grants[${index}]`);
}

/** @throws InvalidRequest */
export function checkNewToken({ identity, roles, ttlMs }: NewToken): void {
  checkLabel(identity, 'identity', MAX_IDENTITY_BYTES);
  // The audit log calls the cluster itself `(cluster)`.
  if (identity.startsWith('(')) refuse('identity', 'must not start with a parenthesis');
  if (!Array.isArray(roles) || roles.length > MAX_ROLES_PER_CREDENTIAL)
    refuse('roles', `must be a list of at most ${MAX_ROLES_PER_CREDENTIAL} role names`);
  for (const [index, role] of roles.entries()) checkRoleName(role, `roles[${index}]`);
  if (ttlMs !== undefined) checkInteger(ttlMs, 'ttlMs', TOKEN_TTLS_MS);
}

/** @throws InvalidRequest */
export function checkCertificateMapping({ subject, identity, roles }: CertificateMapping): void {
  checkLabel(subject, 'subject', MAX_SUBJECT_BYTES);
  checkNewToken({ identity, roles });
}

/** @throws InvalidRequest */
export function checkAuditFilter({ before, limit }: AuditFilter): void {
  if (before !== undefined) checkPositive(before, 'before');
  if (limit !== undefined) checkInteger(limit, 'limit', AUDIT_PAGE_SIZES);
}

function checkLabel(value: unknown, field: string, maxBytes: number): void {
  checkText(value, field, maxBytes);
  if (value === '') refuse(field, 'must not be empty');
  if (value !== value.trim() || /[\p{Cc}\p{Cf}]/u.test(value))
    refuse(field, 'must not contain control characters, or start or end with a space');
}

function checkRoleName(value: unknown, field: string): void {
  if (typeof value !== 'string' || !ROLE_NAME.test(value))
    refuse(
      field,
      `must be 1 to ${MAX_ROLE_NAME_CHARACTERS} letters, digits or _ . : @ -, starting with a letter, digit or _`,
    );
}

function checkGrant(value: unknown, field: string): void {
  const fields = checkObject(value, field);
  const { permission, resource, name } = fields;
  checkNoOthers(fields, GRANT_FIELDS, `${field}.`);
  checkOneOf(permission, `${field}.permission`, GRANT_PERMISSIONS);
  if (permission === 'admin') {
    if (resource !== undefined || name !== undefined)
      refuse(field, 'admin covers everything and takes no resource or name');
    return;
  }
  checkOneOf(resource, `${field}.resource`, GRANT_RESOURCES);
  checkOneOf(permission, `${field}.permission`, PERMISSIONS_BY_RESOURCE[String(resource)] ?? []);
  checkGrantName(name, `${field}.name`, String(resource));
}

function checkGrantName(name: unknown, field: string, resource: string): void {
  checkText(name, field, MAX_QUEUE_NAME_BYTES);
  if (name === '') refuse(field, 'must not be empty; use * for all');
  if (name.slice(0, -1).includes('*')) refuse(field, 'may contain * only at its end');
  if (resource === 'config' && name.includes('/')) refuse(field, 'must be a namespace, without a slash');
  if (resource.startsWith('key') && /^(config|locks|elections)\//.test(name))
    refuse(
      field,
      'a key grant does not reach config/, locks/ or elections/; use the resource config, lock or election',
    );
}
