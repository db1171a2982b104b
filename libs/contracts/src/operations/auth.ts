// Tokens, roles and certificate subjects are managed over HTTP only, by the node service's `AuthAdministration`.

export const GRANT_PERMISSIONS = ['read', 'write', 'lock', 'reveal', 'plan', 'admin'] as const;
export const GRANT_RESOURCES = ['key', 'config', 'lock', 'election', 'key-tree'] as const;

/**
 * For `key`, `name` is a prefix; it never reaches `config/`, `locks/` or `elections/`. Otherwise it is a namespace, or the name of a lock, an election
 * or (for `key-tree`) a key, together with the names below it (`name/…`). A final `*` matches any ending.
 */
export type Grant =
  | { readonly permission: 'admin' }
  | {
      readonly permission: Exclude<(typeof GRANT_PERMISSIONS)[number], 'admin'>;
      readonly resource: (typeof GRANT_RESOURCES)[number];
      readonly name: string;
    };

export type RoleInfo = { readonly name: string; readonly grants: readonly Grant[] };

export type NewToken = {
  readonly identity: string;
  readonly roles: readonly string[];
  /** Absent: the token does not expire. */
  readonly ttlMs?: number | undefined;
};

export type TokenInfo = {
  /** Public; 16 hex digits. */
  readonly id: string;
  readonly identity: string;
  readonly roles: readonly string[];
  readonly createdAtMs: number;
  /** Milliseconds since 1970; null if it does not expire. */
  readonly expiresAtMs: number | null;
};

export type IssuedToken = TokenInfo & {
  /** The bearer token. It is returned only once. */
  readonly token: string;
};

/** The response to a login. */
export type Login = IssuedToken & {
  /** How long the token is valid from now on. Extend it after a third of that. */
  readonly ttlMs: number;
};

/** The ways to sign in that a node's trust file offers. */
export type LoginOptions = {
  readonly audiences: readonly string[];
  /** Whether people can sign in on the dashboard. */
  readonly dashboard: boolean;
};

export type CertificateMapping = {
  readonly subject: string;
  readonly identity: string;
  readonly roles: readonly string[];
};

/** The fields after `enabled` are present for valid credentials while authentication is on. */
export type AuthInfo = {
  readonly enabled: boolean;
  readonly identity?: string;
  readonly admin?: boolean;
  readonly roles?: readonly string[];
  readonly grants?: readonly Grant[];
  /** Milliseconds since 1970; null if it does not expire. */
  readonly expiresAtMs?: number | null;
};

export type AuditEntry = {
  readonly id: number;
  /** The leader's wall clock, in ms since 1970. */
  readonly atMs: number;
  readonly revision: number;
  readonly identity: string;
  /** Null unless the caller used a token. */
  readonly tokenId: string | null;
  readonly action: string;
  readonly target: string;
  readonly detail: string;
  /** For the cluster's promotion of a roll-out and its change: the identity that started the roll-out. */
  readonly onBehalfOf?: string;
};

export type AuditFilter = {
  /** Only entries with a smaller id, to continue after a response with `more`. */
  readonly before?: number | undefined;
  readonly limit?: number | undefined;
  /** Also matches `onBehalfOf`. */
  readonly identity?: string | undefined;
  /** Only entries about the settings of this namespace. */
  readonly namespace?: string | undefined;
  /** A prefix, such as `token` or `config.change`. */
  readonly action?: string | undefined;
};

/** Newest first. */
export type AuditResult = { readonly entries: readonly AuditEntry[]; readonly more: boolean };
