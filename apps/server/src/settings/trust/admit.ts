import { decodeJwt, errors, type JWTPayload } from 'jose';
import { checkNewToken, InvalidRequest } from '@latchkey/contracts';
import { WireError, wireError, type Admission, type LoginTerms } from '@latchkey/node-service';
import type { IssuerKeys } from './issuer-keys.js';
import type { TrustRule } from './trust-rules.js';

const MAX_QUOTED_CHARACTERS = 200;
const MAX_NAMED_RULES = 5;

type Failure = { readonly check: string; readonly reason: string; readonly passedCount: number };

/** A refusal quotes only the JWT's own claims, never what a rule expects. */
export const refusal = (check: string, reason: string): WireError =>
  wireError('UNAUTHENTICATED', `sign-in refused: ${reason}`, { check });

const quoted = (claim: unknown): string => JSON.stringify(claim)?.slice(0, MAX_QUOTED_CHARACTERS) ?? 'missing';

/** The claims of a JWT that one of the issuers has signed, and that is valid now. @throws WireError */
export async function verifiedClaims(
  jwt: string,
  issuers: ReadonlyMap<string, IssuerKeys>,
  extended?: string,
): Promise<JWTPayload> {
  try {
    const { iss } = decodeJwt(jwt);
    const keys = typeof iss === 'string' ? issuers.get(iss) : undefined;
    if (keys === undefined) throw refusal('issuer', `no rule trusts the JWT's issuer, which is ${quoted(iss)}`);
    const claims = await keys.verify(jwt, extended);
    // The tolerance for clocks is meant for new JWTs only.
    if (Number(claims.exp) * 1_000 <= Date.now()) throw new errors.JWTExpired('', claims);
    return claims;
  } catch (error) {
    throw error instanceof WireError ? error : refusalOfJose(error);
  }
}

function refusalOfJose(error: unknown): WireError {
  if (error instanceof errors.JWTExpired) return refusal('expiry', 'the JWT has expired');
  if (error instanceof errors.JWTClaimValidationFailed)
    return error.claim === 'nbf'
      ? refusal('notBefore', "the JWT is not valid yet (claim nbf); check the node's clock")
      : refusal('expiry', `the JWT's claim ${error.claim} is missing or not a time, so its expiry is unknown`);
  if (error instanceof errors.JOSEAlgNotAllowed)
    return refusal('algorithm', "the JWT's signature algorithm is not RSA, ECDSA or EdDSA");
  if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed)
    return refusal('signature', "the JWT's signature is not from a key of its issuer");
  return refusal('format', 'the text is not a well-formed JWT, or its key is too weak');
}

/** @param claims verified ones @throws WireError, which names the failed checks of the rules that came closest */
export function admit(claims: JWTPayload, rules: readonly TrustRule[]): Omit<Admission, 'issuer'> {
  const ofIssuer = rules.filter(({ issuer }) => issuer.url === claims.iss);
  const results = ofIssuer.map((rule) => applyRule(rule, claims));
  const isCallerOf = (identity: string): boolean => {
    const name = identity.slice(0, identity.indexOf(':'));
    const own = rules.find((rule) => rule.name === name);
    // The identity's own rule says which claim names the caller. If it is gone, as after a renaming, its successors do.
    const naming = own === undefined ? ofIssuer.filter((_, index) => 'identity' in (results[index] ?? {})) : [own];
    return naming
      .map((rule) => termsOf({ ...rule, name }, claims))
      .some((each) => 'identity' in each && each.identity === identity);
  };
  const terms = results.find((result) => 'identity' in result);
  if (terms !== undefined) return { terms, isCallerOf };
  const failures = results.filter((result) => 'check' in result).sort((a, b) => b.passedCount - a.passedCount);
  const closest = failures.filter(({ passedCount }) => passedCount === failures[0]?.passedCount);
  const reasons = [...new Set(closest.map(({ reason }) => reason))].slice(0, MAX_NAMED_RULES);
  throw refusal(closest[0]?.check ?? 'issuer', reasons.join('; ') || "no rule trusts the JWT's issuer");
}

const failure = ({ name }: TrustRule, check: string, problem: string, passedCount: number = Infinity): Failure => ({
  check,
  reason: `rule ${name} ${problem}`,
  passedCount,
});

function applyRule(rule: TrustRule, claims: JWTPayload): LoginTerms | Failure {
  if (![claims.aud].flat().includes(rule.audience))
    return {
      check: 'audience',
      reason: `no rule accepts the JWT's audience, which is ${quoted(claims.aud)}`,
      passedCount: 0,
    };
  for (const [index, { path, values }] of rule.claims.entries()) {
    const claim = claimAt(claims, path);
    if (![claim].flat().some((each) => isScalar(each) && values.includes(String(each))))
      return failure(
        rule,
        'claims',
        `does not accept the claim ${path.join('.')}, which is ${quoted(claim)}`,
        index + 1,
      );
  }
  return termsOf(rule, claims);
}

function termsOf(rule: TrustRule, claims: JWTPayload): LoginTerms | Failure {
  const { name, identityClaim, roles, ttlMs } = rule;
  // Some issuers let a user enter any address.
  const usesEmail = identityClaim === 'email' || rule.claims.some(({ path }) => path[0] === 'email');
  if (usesEmail && [false, 'false'].some((no) => claims['email_verified'] === no))
    return failure(rule, 'claims', 'uses the claim email, but email_verified is false');
  const own = claimAt(claims, [identityClaim]);
  if (!isScalar(own) || own === '')
    return failure(
      rule,
      'identity',
      `takes the identity from the claim ${identityClaim}, which is ${quoted(own)}; set its identityClaim`,
    );
  const identity = `${name}:${own}`;
  try {
    checkNewToken({ identity, roles });
  } catch (error) {
    if (!(error instanceof InvalidRequest)) throw error;
    return failure(
      rule,
      'identity',
      `cannot use the claim ${identityClaim} (${error.body.message}); set its identityClaim`,
    );
  }
  return { identity, roles, ttlMs };
}

/** Parsing has rounded a larger number, so it could pass for another caller's. */
const isScalar = (value: unknown): value is string | number | boolean =>
  typeof value === 'number' ? Math.abs(value) <= Number.MAX_SAFE_INTEGER : ['string', 'boolean'].includes(typeof value);

const claimAt = (claims: JWTPayload, path: readonly string[]): unknown =>
  path.reduce<unknown>(
    (outer, name) =>
      typeof outer === 'object' && outer !== null && Object.hasOwn(outer, name) ? Reflect.get(outer, name) : undefined,
    claims,
  );
