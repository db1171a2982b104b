import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fakeHold } from '../test-support/fake-holds.js';
import { FakeClient, FakePostgres } from '../test-support/fake-postgres.js';
import { CHECKED_HOLDS } from './fence-check.js';
import { guardFence } from './fence-guard.js';
import { fenceSql } from './fence-sql.js';
import { holdOfToken, registerHolds, type TokenHold } from './token-holds.js';

/** A client without open holds, whose functions of these holds enclose the caller. */
function clientInside(enclosing: TokenHold[]): Set<TokenHold> {
  const source = new Set<TokenHold>();
  registerHolds(source, () => enclosing);
  onTestFinished(() => void [enclosing.splice(0), source.clear()]);
  return source;
}

describe('the hold of a token', () => {
  it('is found under any resource, also for a token that is text', () => {
    const [hold, other] = [fakeHold(), fakeHold()];
    expect(holdOfToken(String(hold.fencingToken), 'orders')).toBe(hold);
    expect(holdOfToken(other.fencingToken + 1, 'job')).toBeUndefined();
  });

  it('is found in a client that keeps its holds by id', () => {
    const hold = { ...fakeHold(), fencingToken: 2 ** 41 };
    const source = new Map([['id', hold]]);
    registerHolds(source);
    onTestFinished(() => source.clear());
    expect(holdOfToken(2 ** 41, 'job')).toBe(hold);
  });

  it('is that of the resource, if two clusters have given the token', () => {
    const { fencingToken } = fakeHold();
    const second = fakeHold({ fencingToken, name: 'orders' });
    expect(holdOfToken(fencingToken, 'orders')).toBe(second);
    expect(holdOfToken(fencingToken, 'neither')).toBeUndefined();
  });

  it('is the innermost one whose function encloses the caller, even after its end', () => {
    const open = fakeHold();
    const [outer, inner] = [{ ...open }, { ...open }];
    clientInside([outer, inner, fakeHold()]);
    expect(holdOfToken(open.fencingToken, 'job')).toBe(inner);
  });

  it('is forgotten with its client', () => {
    const hold = { ...fakeHold(), fencingToken: 2 ** 41 };
    const [open, collected] = [clientInside([]).add(hold), clientInside([{ ...hold }])];
    const { deref } = WeakRef.prototype;
    const spy = vi.spyOn(WeakRef.prototype, 'deref').mockImplementation(function (this: WeakRef<object>) {
      return deref.call(this) === collected ? undefined : deref.call(this);
    });
    onTestFinished(() => spy.mockRestore());
    expect(holdOfToken(2 ** 42, 'job')).toBeUndefined();
    fakeHold();
    expect(holdOfToken(2 ** 41, 'job')).toBe([...open][0]);
  });

  it("is noted as checked in the application's own transaction", async () => {
    const [guarded, inSql, unchecked] = [fakeHold(), fakeHold(), fakeHold()];
    const client = new FakeClient(new FakePostgres());
    await client.query('BEGIN');
    await guardFence(client, { resource: 'job', token: guarded.fencingToken });
    fenceSql({ resource: 'job', token: inSql.fencingToken });
    expect([guarded, inSql, unchecked].map((hold) => CHECKED_HOLDS.has(hold))).toEqual([true, true, false]);
  });
});
