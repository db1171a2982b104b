import type {
  AuditEntry,
  AuditResult,
  AuthInfo,
  CertificateMapping,
  Grant,
  GRANT_RESOURCES,
  IssuedToken,
  Login,
  LoginOptions,
  RoleInfo,
  TokenInfo,
} from '@latchkey/contracts';

/** A `Grant` as one object, which is simpler than a union in a generated client. */
type RoleGrant = {
  readonly permission: Grant['permission'];
  /** Required, with `name`, unless the permission is admin. */
  readonly resource?: (typeof GRANT_RESOURCES)[number];
  /** A key prefix, namespace, lock or election. A final * matches any ending. */
  readonly name?: string;
};
type Role = Omit<RoleInfo, 'grants'> & { readonly grants: readonly RoleGrant[] };

export type AuthSchemas = {
  /** A permission, and what it is for. */
  RoleGrant: RoleGrant;
  Role: Role;
  ListRolesResponse: { readonly roles: readonly Role[] };
  DeleteRoleResponse: Pick<RoleInfo, 'name'>;
  Token: TokenInfo;
  IssuedToken: IssuedToken;
  Login: Login;
  GetLoginOptionsResponse: LoginOptions;
  ListTokensResponse: { readonly tokens: readonly TokenInfo[] };
  RevokeTokenResponse: Pick<TokenInfo, 'id'>;
  CertificateMapping: CertificateMapping;
  ListCertificatesResponse: { readonly certificates: readonly CertificateMapping[] };
  UnmapCertificateResponse: Pick<CertificateMapping, 'subject'>;
  GetAuthResponse: Omit<AuthInfo, 'grants'> & { readonly grants?: readonly RoleGrant[] };
  AuditEntry: AuditEntry;
  GetAuditLogResponse: AuditResult;
};
