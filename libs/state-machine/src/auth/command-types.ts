/** Logs and rows store indexes into these four lists, so never reorder them. */
export const PERMISSIONS = ['read', 'write', 'lock', 'reveal', 'admin', 'plan'] as const;
export const RESOURCES = ['key', 'config', 'lock', 'election', 'key-tree'] as const;
export const ROLE_STEPS = ['create', 'set', 'grant', 'revoke', 'delete'] as const;
/** `bootstrap` and `recover` come from a node's settings, and work once per token. */
export const ISSUE_REASONS = ['create', 'enable', 'bootstrap', 'recover'] as const;

export const MAX_CREDENTIALS = 10_000;
/** Logins have limits of their own. The replicas of a service share an identity, and a restart leaves its token behind. */
export const MAX_LOGINS = 50_000;
export const MAX_LOGINS_PER_RULE = 12_000;
/** The last places, of a rule and in all, are only for identities with fewer than `FEW_LOGINS`. */
export const RESERVED_LOGINS = 2_000;
export const FEW_LOGINS = 10;
/** An identity takes at most half of the other places that are left to it, so this is its limit when it is alone. */
export const MAX_LOGINS_PER_IDENTITY = (MAX_LOGINS_PER_RULE - RESERVED_LOGINS) / 2;
export const MAX_ISSUER_KEYS_BYTES = 64 * 1024;
export const MAX_ROLES = 1_000;
export const MAX_GRANTS_PER_ROLE = 128;

export const ADMIN_ROLE = 'admin';
/** A credential is one of these prefixes followed by the token's SHA-256 in hex, or by the certificate's subject. */
export const TOKEN_PREFIX = 't:';
export const CERTIFICATE_PREFIX = 'c:';
/** The credential and identity of what nodes propose on their own behalf. */
export const CLUSTER_IDENTITY = '(cluster)';

const TOKEN_ID_LENGTH = 16;

/** The public name of a token; null for any other credential. */
export const tokenIdOf = (credential: string): string | null =>
  credential.startsWith(TOKEN_PREFIX)
    ? credential.slice(TOKEN_PREFIX.length, TOKEN_PREFIX.length + TOKEN_ID_LENGTH)
    : null;

/** `admin` ignores resource and name. Like keys, all names in this folder are UTF-8 bytes. */
export type StoredGrant = {
  readonly permission: (typeof PERMISSIONS)[number];
  readonly resource: (typeof RESOURCES)[number];
  readonly name: string;
};

export type StoredCredential = {
  readonly identity: string;
  readonly roles: readonly string[];
  readonly createdAtMs: number;
  /** 0: never. */
  readonly expiresAtMs: number;
};

export type AuditNote = { readonly action: string; readonly target: string; readonly detail: string };

/** `force` allows a change that removes the last administrator. */
type Forcible = { readonly force: boolean };

export type IssueCommand = Forcible & {
  readonly type: 'authIssue';
  readonly reason: (typeof ISSUE_REASONS)[number];
  readonly credential: string;
  readonly identity: string;
  readonly roles: readonly string[];
  /** Counted from the time of the log entry; 0: no expiry. */
  readonly ttlMs: number;
  /** The node whose settings hold the token, or empty. */
  readonly node: string;
};

/** Creates or extends a token for a JWT that the proposing node has verified. */
export type LoginCommand = Pick<IssueCommand, 'credential' | 'identity' | 'roles' | 'ttlMs'> & {
  readonly type: 'authLogin';
  readonly isExtension: boolean;
  /** Names the issuer of the JWT. */
  readonly issuer: string;
};

/** The public keys of an issuer, and when a node fetched them. */
export type IssuerKeySet = { readonly keys: string; readonly fetchedAtMs: number };

export type IssuerKeysCommand = IssuerKeySet & { readonly type: 'authIssuerKeys'; readonly issuer: string };

export type RevokeCommand = Forcible & { readonly type: 'authRevoke'; readonly credential: string };

export type RoleCommand = Forcible & {
  readonly type: 'authRole';
  readonly step: (typeof ROLE_STEPS)[number];
  readonly name: string;
  readonly grants: readonly StoredGrant[];
};

/** `auditNote` authorizes and records an action that is not itself a command, such as a backup. */
export type AuthCommand =
  | IssueCommand
  | LoginCommand
  | IssuerKeysCommand
  | RevokeCommand
  | RoleCommand
  | ({ readonly type: 'auditNote' } & AuditNote);
