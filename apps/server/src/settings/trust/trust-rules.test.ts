import { expect, it } from 'vitest';
import { stringify } from 'yaml';
import { parseTrustRules } from './trust-rules.js';

const RULE = { name: 'ci', issuer: 'https://issuer.test', audience: 'latchkey', claims: { sub: 'a' }, roles: ['shop'] };
const parse = (...changes: object[]) =>
  parseTrustRules(stringify(changes.map((each) => ({ ...RULE, ...each }))), '/etc/trust.yaml');

it('reads every value as it is written, and files relative to the trust file', () => {
  const text = `- { name: ci, issuer: 'http://[::1]:9', audience: 1e3, roles: shop, caFile: ca.crt, ttl: 15m,
    claims: { id: 0123, kubernetes.io: { namespace: [a, no] } } }`;
  expect(parseTrustRules(text, '/etc/trust.yaml')).toMatchObject([
    {
      audience: '1e3',
      roles: ['shop'],
      ttlMs: 900_000,
      issuer: { caFile: expect.stringMatching(/etc.ca\.crt$/) },
      claims: [
        { path: ['id'], values: ['0123'] },
        { path: ['kubernetes.io', 'namespace'], values: ['a', 'no'] },
      ],
    },
  ]);
  expect(parseTrustRules(`# Rules\r${text}`, 'trust.yaml')).toHaveLength(1);
  expect(parseTrustRules('# No rules yet.\n', 'trust.yaml')).toEqual([]);
});

it.each([
  [{ audience: undefined }, 'audience is required'],
  [{ audience: '' }, 'audience must be'],
  [{ audience: [] }, 'audience must be'],
  [{ claims: undefined }, 'claims must bind'],
  [{ claims: {} }, 'claims must bind'],
  [{ claims: ['sub'] }, 'claims must bind'],
  [{ claims: { aud: 'latchkey', iss: 'https://issuer.test' } }, 'claims must bind'],
  [{ claims: { sub: '' } }, 'must have a value'],
  [{ claims: { sub: [] } }, 'must have a value'],
  [{ claims: { sub: 'a', pod: {} } }, 'must have a value'],
  [{ claim: { sub: 'a' } }, 'unknown field "claim"'],
  [{ issuer: 'http://issuer.test' }, 'issuer must be an https:// URL'],
  [{ issuer: 'http://127.0.0.1.issuer.test' }, 'issuer must be an https:// URL'],
  [{ name: 'a:b' }, 'name must be'],
  [{ roles: [] }, 'at least one role'],
  [{ roles: ['a b'] }, 'roles[0]'],
  [{ ttl: '3600' }, 'ttl must be'],
  [{ ttl: '2d' }, 'ttl must be'],
])('refuses a rule with %j', (change, problem) => {
  expect(() => parse(change)).toThrow(problem);
});

it('refuses rules that contradict each other, and a field that is given twice', () => {
  expect(() => parse({}, {})).toThrow('rule 2 ("ci"): another rule has this name');
  expect(() => parse({}, { name: 'b', caFile: 'ca.crt' })).toThrow('must be the same as in the rule ci');
  expect(() => parse({ dashboard: true }, { name: 'b', dashboard: true, audience: 'b' })).toThrow(
    'one issuer and audience',
  );
  expect(() => parseTrustRules('- name: a\n  name: b\n', 'trust.yaml')).toThrow('line 2');
});
