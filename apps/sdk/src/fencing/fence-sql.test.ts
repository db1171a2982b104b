import { describe, expect, it } from 'vitest';
import { StaleFencingTokenError, type Fence } from './fence-guard.js';
import { fenceSql, isStaleFencingToken } from './fence-sql.js';

describe('fenceSql', () => {
  it.each([-1, 1.5, NaN, Infinity, 2 ** 53, '7', '7); DROP TABLE orders', 7n, null, undefined, [7]])(
    'refuses the token %s',
    (token) => expect(() => fenceSql({ resource: 'a', token } as Fence)).toThrow('token must be a whole number'),
  );

  it.each([undefined, 'orders/42', { token: 1 }, { resource: 42, token: 1 }, { resource: 'a\0', token: 1 }])(
    'refuses the resource of %j',
    (fence) => expect(() => fenceSql(fence as Fence)).toThrow('resource must be a string'),
  );

  it.each([
    [{ resource: 42, token: 1 }, 'resource', 'without NUL characters'],
    [{ resource: 'a', token: -1 }, 'token', 'not -1'],
    [{ resource: 'a', token: 'secret' }, 'token', 'not of type string'],
  ])('names the wrong field of %j', (fence, field, end) => {
    const error = expect.objectContaining({ field, message: expect.stringMatching(`${end}$`) });
    expect(() => fenceSql(fence as Fence)).toThrow(error);
  });

  it('puts the resource in hex, and the token, into one block', () => {
    expect(fenceSql({ resource: "'?", token: 0 })).toMatch(/^DO '.*VALUES \(convert_from\(decode\(''273f''.*, 0\)/s);
  });
});

describe('isStaleFencingToken', () => {
  const stale = new StaleFencingTokenError({ resource: 'a', token: 1 });

  it('finds a refusal inside other errors', () => {
    for (const cause of [stale, { code: 'LKF01' }]) {
      expect(isStaleFencingToken(cause)).toBe(true);
      expect(isStaleFencingToken(new AggregateError([new Error('a'), new Error('b', { cause })]))).toBe(true);
    }
  });

  it('is false for anything else, and always returns', () => {
    const cycle = new Error('cycle');
    cycle.cause = { parent: cycle };
    const endless = (): object => Object.defineProperty({}, 'cause', { get: endless });
    const throwing = Object.defineProperty({}, 'cause', { get: () => JSON.parse('') });
    const quoting = Object.assign(new Error(stale.message), { parameters: [{ code: 'LKF01' }] });
    for (const error of [null, undefined, 'LKF01', cycle, endless(), throwing, quoting])
      expect(isStaleFencingToken(error)).toBe(false);
  });
});
