import { Test } from '@nestjs/testing';
import { expect, it, onTestFinished } from 'vitest';
import { InvalidArgumentError, LockNotHeldError } from '../../index.js';
import { currentLock, LatchkeyTestingModule, Locked } from '../index.js';

class Accounts {
  @Locked('accounts/7', { maxHoldMs: 30 })
  async update(work: (signal: AbortSignal) => unknown): Promise<unknown> {
    return work(currentLock().signal);
  }
}

it('ends the hold of a method at maxHoldMs, also on the clock of the testing module', async () => {
  const app = await Test.createTestingModule({ imports: [LatchkeyTestingModule], providers: [Accounts] }).compile();
  onTestFinished(() => app.close());
  const accounts = app.get(Accounts);
  let finish = (): void => undefined;
  const error = await accounts.update(() => new Promise<void>((end) => (finish = end))).catch((thrown) => thrown);
  finish();
  expect(error).toBeInstanceOf(LockNotHeldError);
  expect(error).toMatchObject({ hasRun: true, details: { reason: 'maxHoldMs' } });
  expect(await accounts.update(() => 'again')).toBe('again');
});

it.each([0, -1, Number.NaN, 'soon'])('refuses a maxHoldMs of %s where it is declared', (value) => {
  expect(() => Locked('accounts/7', { maxHoldMs: value as number })).toThrow(InvalidArgumentError);
});
