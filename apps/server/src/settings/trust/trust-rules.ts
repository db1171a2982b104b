import { dirname, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { checkNewToken, InvalidRequest } from '@latchkey/contracts';
import { messageOf, parseDuration } from '@latchkey/text';

const MAX_TRUST_RULES = 1_000;
const LOGIN_TTLS_MS = { min: 1_000, max: 86_400_000 };
const FIELDS = [
  ['name', 'issuer', 'audience', 'claims', 'roles', 'ttl', 'identityClaim'],
  ['caFile', 'bearerFile', 'dashboard', 'clientSecretFile', 'scope'],
].flat();
/** Every JWT of an issuer may have the same value of these, so they tell no caller from another. */
const COMMON_CLAIMS = new Set(['iss', 'aud', 'exp', 'nbf', 'iat', 'email_verified']);

/** An issuer, and how to reach it. */
export type Issuer = {
  readonly url: string;
  readonly caFile: string | undefined;
  readonly bearerFile: string | undefined;
};

/** The claim at `path` must have one of the values. */
export type ClaimCondition = { readonly path: readonly string[]; readonly values: readonly string[] };

export type TrustRule = {
  readonly name: string;
  readonly issuer: Issuer;
  readonly audience: string;
  readonly claims: readonly ClaimCondition[];
  readonly identityClaim: string;
  readonly roles: readonly string[];
  readonly ttlMs: number;
  /** Set if the dashboard signs in at this issuer, with the audience as its client id. */
  readonly dashboard: { readonly clientSecretFile: string | undefined; readonly scope: string } | null;
};

const isMapping = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const isSafeUrl = ({ protocol, hostname }: URL): boolean =>
  protocol === 'https:' || (protocol === 'http:' && /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname));

/** @param path of the file; the files that it names are relative to it @throws Error naming the rule and its fault */
export function parseTrustRules(text: string, path: string): readonly TrustRule[] {
  // Every scalar is text, so an id such as 0123 or 1e5 needs no quotes.
  const document = parseDocument(text.replaceAll(/\r\n?/g, '\n'), { schema: 'failsafe', stringKeys: true });
  const [fault] = [...document.errors, ...document.warnings];
  if (fault !== undefined) throw new Error(fault.message.replace(/:?\n.*/s, ''));
  const entries: unknown = document.toJS() || [];
  if (!Array.isArray(entries) || entries.length > MAX_TRUST_RULES)
    throw new Error(`must be a list of at most ${MAX_TRUST_RULES} rules, each starting with "- name:"`);
  const rules: TrustRule[] = [];
  for (const [index, entry] of entries.entries()) {
    try {
      rules.push(checkedBeside(rules, ruleOf(entry, dirname(path))));
    } catch (error) {
      const name = isMapping(entry) && typeof entry['name'] === 'string' ? ` (${JSON.stringify(entry['name'])})` : '';
      const message = error instanceof InvalidRequest ? error.body.message : messageOf(error);
      throw new Error(`rule ${index + 1}${name}: ${message}`, { cause: error });
    }
  }
  return rules;
}

function ruleOf(entry: unknown, folder: string): TrustRule {
  if (!isMapping(entry)) throw new Error('must be a mapping with name, issuer, audience, claims and roles');
  const unknown = Object.keys(entry).find((field) => !FIELDS.includes(field));
  if (unknown !== undefined)
    throw new Error(`unknown field ${JSON.stringify(unknown)}; the fields are ${FIELDS.join(', ')}`);
  const text = (field: string, fallback?: string): string => {
    const value = entry[field] ?? fallback;
    if (typeof value === 'string' && value.trim() !== '') return value;
    throw new Error(`${field} ${value === undefined ? 'is required' : 'must be one text that is not empty'}`);
  };
  const file = (field: string): string | undefined => (field in entry ? resolve(folder, text(field)) : undefined);
  const [name, url, dashboard] = [text('name'), text('issuer'), text('dashboard', 'false').toLowerCase()];
  if (!/^\w[\w.-]{0,39}$/.test(name)) throw new Error('name must be 1 to 40 letters, digits or _ . -');
  if (!URL.canParse(url) || !isSafeUrl(new URL(url)) || /[?#@\s]/.test(url))
    throw new Error('issuer must be an https:// URL, or http:// on loopback, without a user or a query');
  if (dashboard !== 'true' && dashboard !== 'false') throw new Error('dashboard must be true or false');
  const claims = isMapping(entry['claims']) ? conditionsOf(entry['claims'], []) : [];
  if (claims.every(({ path: [first = ''] }) => COMMON_CLAIMS.has(first)))
    throw new Error(
      'claims must bind a claim that names the caller, such as { sub: … }; otherwise the rule admits everyone at this issuer',
    );
  const roles = [...new Set([entry['roles'] ?? []].flat())].map((role) => (typeof role === 'string' ? role : ''));
  if (roles.length === 0) throw new Error('roles must name at least one role');
  checkNewToken({ identity: name, roles });
  const client = { clientSecretFile: file('clientSecretFile'), scope: text('scope', 'openid email profile') };
  return {
    name,
    issuer: { url, caFile: file('caFile'), bearerFile: file('bearerFile') },
    audience: text('audience'),
    claims,
    identityClaim: text('identityClaim', dashboard === 'true' ? 'email' : 'sub'),
    roles,
    ttlMs: ttlMsOf(text('ttl', '1h')),
    dashboard: dashboard === 'true' ? client : null,
  };
}

function conditionsOf(value: unknown, path: readonly string[]): readonly ClaimCondition[] {
  if (isMapping(value) && (path.length === 0 || Object.keys(value).length > 0))
    return Object.entries(value).flatMap(([name, inner]) => conditionsOf(inner, [...path, name]));
  const all = [value].flat();
  const values = all.filter((each): each is string => typeof each === 'string' && each !== '');
  if (values.length === 0 || values.length < all.length)
    throw new Error(`the claim ${JSON.stringify(path.join('.'))} must have a value, or a list of values`);
  return [{ path, values }];
}

function ttlMsOf(text: string): number {
  const ttlMs = Math.round(parseDuration(text));
  if (ttlMs >= LOGIN_TTLS_MS.min && ttlMs <= LOGIN_TTLS_MS.max) return ttlMs;
  throw new Error('ttl must be a duration from 1s to 24h, such as 15m or 1h');
}

function checkedBeside(earlier: readonly TrustRule[], rule: TrustRule): TrustRule {
  const { url, caFile, bearerFile } = rule.issuer;
  for (const { name, issuer, audience, dashboard } of earlier) {
    if (name === rule.name) throw new Error('another rule has this name');
    if (issuer.url === url && (issuer.caFile !== caFile || issuer.bearerFile !== bearerFile))
      throw new Error(`caFile and bearerFile must be the same as in the rule ${name}, which has the same issuer`);
    if (dashboard !== null && rule.dashboard !== null && (issuer.url !== url || audience !== rule.audience))
      throw new Error(`the dashboard signs in at one issuer and audience, and the rule ${name} has others`);
  }
  return rule;
}
