// Only a JWT that a rule admits gets a token, and only with that rule's roles.
import * as fc from 'fast-check';
import { generateKeyPair, UnsecuredJWT } from 'jose';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { environmentNumber } from '../../support/environment-number.js';
import { AUDIENCE, logIn, secondsFromNow, TestIssuer, writeTrustFile, type SigningKey } from '../../support/issuer.js';
import { bearer, SecuredCluster } from '../../support/secured-cluster.js';

const SEED = environmentNumber('PROPERTY_SEED', 1);
const ROLES = ['shop', 'deploy', 'review'];
const AUDIENCES = [AUDIENCE, 'latchkey'];
const VALUES = ['a', 'ab', 'A', '*', '12'];
const FAULTS = [
  'expired',
  'noExpiry',
  'early',
  'otherIssuersKey',
  'unknownKey',
  'symmetric',
  'unsigned',
  'edited',
] as const;
const CHECKS: Readonly<Record<(typeof FAULTS)[number], string>> = {
  expired: 'expiry',
  noExpiry: 'expiry',
  early: 'notBefore',
  otherIssuersKey: 'signature',
  unknownKey: 'signature',
  symmetric: 'algorithm',
  unsigned: 'algorithm',
  edited: 'signature',
};

const value = fc.constantFrom(...VALUES);
const values = fc.uniqueArray(value, { minLength: 1, maxLength: 2 });
const RULES = await fc.sample(
  fc.record({
    issuer: fc.nat(1),
    audience: fc.constantFrom(...AUDIENCES),
    claims: fc.record(
      { team: values, stage: values, pod: fc.record({ name: values }) },
      { requiredKeys: ['team'], noNullPrototype: true },
    ),
    roles: fc.subarray(ROLES, { minLength: 1 }),
  }),
  { seed: SEED, numRuns: 14 },
);
const claim = fc.oneof(
  { weight: 4, arbitrary: value },
  values,
  fc.constantFrom(undefined, null, '', { a: 'a' }, [['a']]),
);
const mostly = <Value>(usual: Value, other: fc.Arbitrary<Value>): fc.Arbitrary<Value> =>
  fc.oneof({ weight: 4, arbitrary: fc.constant(usual) }, other);
/** Each begins as one that a rule admits, so that most refusals are near misses. */
const JWTS = await fc.sample(
  fc.constantFrom(...RULES).chain(({ issuer, audience, claims: { team, stage, pod } }) =>
    fc.record({
      issuer: mostly(issuer, fc.nat(2)),
      aud: mostly<unknown>(audience, fc.constantFrom(...AUDIENCES, AUDIENCES, ['other', AUDIENCE], 'other', undefined)),
      claims: fc.record({
        team: mostly<unknown>(team[0], claim),
        stage: mostly<unknown>(stage?.at(-1), claim),
        pod: fc.record({ name: mostly<unknown>(pod?.name[0], claim) }),
      }),
      fault: fc.oneof({ weight: 2, arbitrary: fc.constant(null) }, fc.constantFrom(...FAULTS)),
    }),
  ),
  { seed: SEED, numRuns: 400 },
);

/** The rules name the first two. */
let issuers: [TestIssuer, TestIssuer, TestIssuer];
let cluster: SecuredCluster;
let trustFile = '';
let stranger: SigningKey;
let log = '';
beforeAll(async () => {
  issuers = await Promise.all([TestIssuer.start(), TestIssuer.start(), TestIssuer.start()]);
  issuers[1].key = await issuers[1].publishKey('ES256');
  stranger = { alg: 'RS256', kid: 'unknown', privateKey: (await generateKeyPair('RS256')).privateKey };
  trustFile = writeTrustFile(
    RULES.map(({ issuer, ...rule }, index) => issuers[issuer]?.rule({ ...rule, name: `r${index}` })),
  );
  cluster = await SecuredCluster.start({
    size: 1,
    settings: { LATCHKEY_TRUST_FILE: trustFile, LATCHKEY_LOG_LEVEL: 'debug' },
  });
  for (const name of ROLES) await cluster.admin('POST', '/v1/auth/roles', { name });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  for (const issuer of issuers) issuer[Symbol.dispose]();
});

async function sign({ issuer: index, aud, claims: own, fault }: (typeof JWTS)[number]): Promise<string> {
  const issuer = issuers[index] ?? issuers[0];
  const claims = { ...own, aud };
  switch (fault) {
    case null:
      return issuer.sign(claims);
    case 'expired':
      return issuer.sign({ ...claims, exp: secondsFromNow(-1) });
    case 'noExpiry':
      return issuer.sign({ ...claims, exp: undefined });
    case 'early':
      return issuer.sign({ ...claims, nbf: secondsFromNow(300) });
    case 'otherIssuersKey':
      return issuer.sign(claims, issuers[index === 0 ? 1 : 0].key);
    case 'unknownKey':
      return issuer.sign(claims, stranger);
    case 'symmetric':
      return issuer.sign(claims, {
        ...issuer.key,
        alg: 'HS256',
        privateKey: Buffer.from(JSON.stringify(issuer.published[0])),
      });
    case 'unsigned':
      return new UnsecuredJWT({
        ...own,
        aud: AUDIENCES,
        iss: issuer.url,
        sub: 'pod',
        exp: secondsFromNow(600),
      }).encode();
    default:
      return (await issuer.sign(claims)).replace(/[^.]*$/, (await issuer.sign({ team: 'other' })).replace(/.*\./, ''));
  }
}

const has = (actual: unknown, wanted?: readonly string[]): boolean =>
  wanted === undefined || wanted.some((each) => actual === each || (Array.isArray(actual) && actual.includes(each)));

const firstRuleFor = ({ issuer, aud, claims }: (typeof JWTS)[number]): number =>
  RULES.findIndex(
    (rule) =>
      rule.issuer === issuer &&
      has(aud, [rule.audience]) &&
      has(claims.team, rule.claims.team) &&
      has(claims.stage, rule.claims.stage) &&
      has(claims.pod.name, rule.claims.pod?.name),
  );

it('gives generated JWTs the roles of the first rule that admits them, and no token otherwise', async () => {
  let admittedCount = 0;
  const check = async (sample: (typeof JWTS)[number]): Promise<void> => {
    const jwt = await sign(sample);
    const { status, body } = await logIn(cluster.url, jwt);
    const index = sample.fault === null ? firstRuleFor(sample) : -1;
    if (index < 0) {
      const ofRules = expect.stringMatching(/^(audience|claims)$/);
      const expected = sample.issuer === 2 ? 'issuer' : sample.fault === null ? ofRules : CHECKS[sample.fault];
      expect({ status, body }, JSON.stringify(sample)).toMatchObject({
        status: 401,
        body: { details: { check: expected } },
      });
      return expect(JSON.stringify(body)).not.toContain('eyJ');
    }
    admittedCount += 1;
    const caller = await callNode(cluster.url, 'GET', '/v1/auth', undefined, bearer(String(body['token'])));
    expect(caller.body, JSON.stringify(sample)).toMatchObject({
      identity: `r${index}:pod`,
      roles: RULES[index]?.roles,
    });
  };
  const fetchesBefore = issuers[0].keyFetchCount;
  const startMs = performance.now();
  for (let at = 0; at < JWTS.length; at += 200) await Promise.all(JWTS.slice(at, at + 200).map(check));
  expect(admittedCount).toBeGreaterThan(JWTS.length / 8);
  const { tokens } = await cluster.admin<{ tokens: unknown[] }>('GET', '/v1/auth/tokens');
  expect(tokens).toHaveLength(admittedCount + 1);
  expect(issuers[0].keyFetchCount - fetchesBefore).toBeLessThanOrEqual(2 + (performance.now() - startMs) / 1_000);
  expect(issuers[2].keyFetchCount).toBe(0);
  log += cluster.nodes.output('n1');
});

it('follows the file, and keeps the last rules while it is invalid', async () => {
  const [issuer] = issuers;
  const jwt = await issuer.sign();
  writeTrustFile([issuer.rule(), issuer.rule({ name: 'lost', claims: { team: 'lost' }, roles: ['lost'] })], trustFile);
  await expect
    .poll(async () => (await logIn(cluster.url, jwt)).body)
    .toMatchObject({ identity: 'shop:pod', ttlMs: 3_600_000 });
  writeTrustFile([issuer.rule({ audience: undefined })], trustFile);
  await expect.poll(() => cluster.nodes.output('n1')).toContain('audience is required');
  expect(await cluster.admin('GET', '/v1/status')).toMatchObject({ warnings: [{ code: 'TRUST_FILE_REFUSED' }] });
  expect((await logIn(cluster.url, jwt)).status).toBe(200);
});

it('names the failed check, and quotes nothing of a rule', async () => {
  const [issuer] = issuers;
  const reason = async (claims: Record<string, unknown>) =>
    (await logIn(cluster.url, await issuer.sign(claims))).body['message'];
  expect(await reason({ team: 'other' })).toContain('rule shop does not accept the claim team, which is "other"');
  expect(await reason({ aud: 'other' })).toBe(`sign-in refused: no rule accepts the JWT's audience, which is "other"`);
  expect(await reason({ sub: 'x'.repeat(200) })).toContain('set its identityClaim');
  expect(await reason({ sub: 2 ** 53 })).toContain('set its identityClaim');
  expect(await reason({ sub: 'a\nb' })).toContain('control characters');
  expect(await reason({ team: 'lost' })).toContain('a role that does not exist: lost');
  for (const jwt of ['', 'a.b.c', 'x'.repeat(10_000)]) expect((await logIn(cluster.url, jwt)).status).toBe(401);
});

it('extends only a login of the same identity, and no revoked one', async () => {
  const [issuer] = issuers;
  const jwt = await issuer.sign();
  const { body: first } = await logIn(cluster.url, jwt);
  expect((await logIn(cluster.url, jwt, first['token'])).body).toMatchObject({
    token: first['token'],
    id: first['id'],
  });
  const refused = { status: 401, body: { details: { check: 'token' } } };
  expect(await logIn(cluster.url, await issuer.sign({ sub: 'other' }), first['token'])).toMatchObject(refused);
  for (const token of [cluster.adminToken, 'lk_chosen'])
    expect(await logIn(cluster.url, jwt, token)).toMatchObject(refused);
  await cluster.revoke({ id: String(first['id']) });
  expect(await logIn(cluster.url, jwt, first['token'])).toMatchObject(refused);
});

it("keeps a rule's identities for its logins", async () => {
  const create = { identity: 'shop:pod', roles: ['shop'] };
  const { status } = await callNode(cluster.url, 'POST', '/v1/auth/tokens', create, bearer(cluster.adminToken));
  expect(status).toBe(409);
});

it('takes a new key at once, keeps its keys through an outage, and logs no JWT', async () => {
  const [issuer] = issuers;
  const [second, third] = [await issuer.publishKey('ES256'), { ...stranger, kid: 'third' }];
  expect((await logIn(cluster.url, await issuer.sign({}, second))).status).toBe(200);
  issuer.isDown = true;
  expect(await logIn(cluster.url, await issuer.sign({}, third))).toMatchObject({
    status: 503,
    body: { retry: 'safe' },
  });
  expect((await logIn(cluster.url, await issuer.sign({}, second))).status).toBe(200);
  expect(log + cluster.nodes.output('n1')).not.toMatch(/eyJ|lk_/);
});
