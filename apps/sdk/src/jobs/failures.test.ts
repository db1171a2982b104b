import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ClientCore } from '../client-core.js';
import { RevealedSecrets } from '../config/secrets/revealed-secrets.js';
import { isCausedBy } from '../errors/thrown-values.js';
import { logError, maskOf, storedError } from './failures.js';

/** Occurs in secrets, and in no other text of these tests. */
const MARK = 'Ж';

function textsOf(error: unknown, revealed?: string): Record<'stored' | 'logged' | 'stack', string> {
  const readers = { hasSeenSecrets: revealed !== undefined, secrets: new RevealedSecrets() };
  readers.secrets.add(revealed ?? null);
  const core = { config: { readers } } as ClientCore;
  const texts = { stored: storedError(core, error), logged: '', stack: '' };
  const write = (logged: string, stack = ''): void => void Object.assign(texts, { logged, stack });
  logError({ log: write, warn: write, error: write }, 'failed', error, maskOf(core));
  return texts;
}

const coded = (message: string, code: string): Error => Object.assign(new Error(message), { code });
const wrapped = (cause: unknown, message = 'outer'): Error => new Error(message, { cause });
const fail = (): never => {
  throw new Error('trap');
};

describe('the text of an error', () => {
  it.each<[unknown, string]>([
    ['plain', 'plain'],
    [null, 'null'],
    [{ toString: () => 'its own' }, 'its own'],
    [coded('duplicate key', '23505'), 'Error: duplicate key (23505)'],
    [{ status: 402, message: 'declined' }, 'declined (402)'],
    [{ error: { message: 'declined' } }, 'an object with error; caused by declined'],
    [wrapped(new Error('inner'), 'quotes Error: inner'), 'Error: quotes Error: inner'],
    [new Error('no postgres://app:pw@db:5432/shop'), 'Error: no postgres://app:***@db:5432/shop'],
    [new Error('host=db password=a b dbname=shop'), 'Error: host=db password=*** dbname=shop'],
    [
      wrapped(Object.assign(coded('connect ECONNREFUSED 127.0.0.1:1', 'ECONNREFUSED'), { syscall: 'connect' })),
      'Error: outer; caused by Error: connect ECONNREFUSED 127.0.0.1:1',
    ],
    [
      new AggregateError([coded('a EPIPE', 'EPIPE'), coded('b', 'EIO')], 'both failed'),
      'AggregateError: both failed; caused by Error: a EPIPE; and Error: b (EIO)',
    ],
  ])('is given for case %#', (error, text) => {
    expect(textsOf(error)).toMatchObject({ stored: text, logged: `failed: ${text}` });
  });

  it.each([
    'password authentication failed for user "app"',
    'GET https://api.example:8443/v1/orders?page=2 returned 503',
    'GET http://billing:8080/invoices returned 503 for ann@example.com',
    'second pass: 39 of 90 customers failed',
    'no mail for ann@example.com at 03:00:00',
    'postgres://app@db:5432/shop and http://[::1]:80/ are down',
    'Unexpected token: } with fencingToken=7',
  ])('keeps %s', (message) => {
    expect(textsOf(new Error(message)).stored).toBe(`Error: ${message}`);
  });

  it('keeps its start and its root cause, however long the chain and its messages', async () => {
    const lengths = fc.array(fc.nat(300), { minLength: 1, maxLength: 40, size: 'max' });
    await fc.assert(
      fc.property(lengths, fc.nat(2_000), (wrappers, rootLength) => {
        const root = coded(`disk full ${'r'.repeat(rootLength)}`, 'ENOSPC');
        const { stored, logged } = textsOf(
          wrappers.reduce((cause, n) => wrapped(cause, `outer${'o'.repeat(n)}`), root),
        );
        expect(stored.length).toBeLessThanOrEqual(200);
        expect(stored).toMatch(/^Error: outer.*ENOSPC/);
        expect(logged).toMatch(/^failed: Error: outer.*disk full.*ENOSPC/);
      }),
    );
  });

  it('is bounded for any value, thrown or as a cause', async () => {
    const cycle = new Error('cycle');
    cycle.cause = wrapped(cycle);
    const endless = (): object => Object.defineProperty({}, 'cause', { get: endless });
    const revoked = Proxy.revocable({}, {});
    revoked.revoke();
    const trapped = ['name', 'message', 'stack', 'cause', 'code'].map((name) =>
      Object.defineProperty(new Error('x'), name, { get: fail }),
    );
    const huge = [new Error('x'.repeat(1e6)), new AggregateError(Array.from({ length: 1e5 }, (_, index) => index))];
    const anything = fc.anything({ withBigInt: true, withNullPrototype: true, withMap: true });
    const generated = await fc.sample(anything, { numRuns: 100 });
    for (const value of [cycle, endless(), revoked.proxy, Symbol('s'), ...trapped, ...huge, ...generated])
      for (const { stored, logged, stack } of [textsOf(value), textsOf(wrapped(value)), textsOf(value, 'secret')]) {
        expect(stored.length).toBeLessThanOrEqual(200);
        expect(Math.max(logged.length, stack.length)).toBeLessThan(20_000);
        expect(isCausedBy(AbortSignal.abort(), value)).toBe(false);
      }
  });
});

describe('secrets in an error', () => {
  const FORMS: readonly ((password: string) => string)[] = [
    ...['postgres://app', 'redis://', 'mongodb+srv://a@b', 'jdbc:mysql://app', 'HTTPS://app'].map(
      (start) => (password: string) => `${start}:${password}@db:5432/shop`,
    ),
    (password) => `postgres://db:5432/shop?user=app&password=${password}&sslmode=require`,
    (password) => `host=db password = '${password.replace(/['\\]/g, '\\$&')}' dbname=shop`,
    (password) => `Server=db;Pwd=${password};Database=shop`,
    (password) => `Driver=x;PWD={${password.replaceAll('}', '}}')}};UID=app`,
    (password) => `PGPASSWORD=${password} psql`,
    (password) => JSON.stringify({ password }),
    (password) => `app:p${password.replace(/\s|\/\//g, '-')}@tcp(db:3306)/shop`,
    (password) => `jdbc:oracle:thin:app/${password.replace(/\s/g, '')}@//db:1521/shop`,
  ];
  const PLACES: readonly ((text: string) => unknown)[] = [
    (text) => text,
    (text) => new Error(text),
    (text) => ({ message: text }),
    (text) => wrapped(text),
    (text) => wrapped(new AggregateError([new Error(text)]), 'o'.repeat(300)),
  ];

  it('never include a password, whatever its form, its characters and its place', async () => {
    const unit = fc.constantFrom(MARK, MARK, '12', '://', 'a=', ...'@:/?#&;=%\'"\\{}[], \n'.split(''));
    const password = fc.string({ unit }).map((text) => text + MARK);
    const connection = fc.tuple(fc.constantFrom(...FORMS), password).map(([form, text]) => form(text));
    const offset = fc.tuple(fc.constantFrom(60, 100, 200, 1_000, 8_000), fc.nat(60)).map(([cut, back]) => cut - back);
    const connections = fc.array(connection, { minLength: 1, maxLength: 2 });
    await fc.assert(
      fc.property(connections, fc.constantFrom(...PLACES), offset, (texts, place, length) => {
        const error = place(`${'.'.repeat(length)} ${texts.join(' or ')} refused`);
        expect(JSON.stringify(textsOf(error))).not.toContain(MARK);
      }),
      { numRuns: 2_000 },
    );
  });

  it.each<unknown>([
    Object.assign(new Error('401'), { config: { headers: { 'x-key': MARK } }, response: { data: MARK } }),
    Object.assign(new TypeError('Invalid URL'), { input: MARK }),
    { headers: { authorization: MARK }, key: MARK },
    { toString: () => MARK },
    Buffer.from(MARK),
    `POST https://hooks.example/services/${MARK}?k=${MARK} failed`,
    `https://${MARK}@git.example`,
    `sent Authorization: Basic ${MARK}`,
    `AccountKey=${MARK};`,
  ])('do not come in with cause %#', (cause) => {
    expect(JSON.stringify(textsOf(wrapped(cause)))).not.toContain(MARK);
  });

  it('are not stored from a message that the program has wrapped', () => {
    const error = wrapped(wrapped(coded(`mysql -p${MARK}`, 'EIO'), `sent ${MARK}`));
    expect(textsOf(error).stored).toBe('Error: outer; caused by Error (EIO)');
    expect(textsOf(new AggregateError([error])).stored).not.toContain(MARK);
  });

  it('do not include a revealed setting that a cause quotes', () => {
    const { stored, logged } = textsOf(wrapped(coded(`bad key ${MARK}`, 'EAUTH')), MARK);
    expect(stored).toBe("Error (see the instance's log; the message could quote a secret)");
    expect(logged).toMatch(/^failed: Error: outer; caused by Error: bad key [^Ж]+ \(EAUTH\)$/);
  });
});
