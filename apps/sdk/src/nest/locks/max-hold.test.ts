import { once } from 'node:events';
import { Test } from '@nestjs/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { InvalidArgumentError, LockNotHeldError } from '../../index.js';
import { currentLock, LatchkeyTestingModule, Locked } from '../index.js';

class Accounts {
  @Locked('accounts/7', { maxHoldMs: 30 })
  async update(work: (signal: AbortSignal) => unknown): Promise<unknown> {
    return work(currentLock().signal);
  }
}

it('ends the hold of a method at maxHoldMs, also on the clock of the testing module', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const app = await Test.createTestingModule({ imports: [LatchkeyTestingModule], providers: [Accounts] }).compile();
  onTestFinished(() => app.close());
  const accounts = app.get(Accounts);
  const reason = await accounts.update((signal) => once(signal, 'abort').then(() => signal.reason));
  expect(reason).toBeInstanceOf(LockNotHeldError);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('accounts/7'), expect.anything());
  expect(await accounts.update(() => 'again')).toBe('again');
});

it.each([0, -1, Number.NaN, 'soon'])('refuses a maxHoldMs of %s where it is declared', (value) => {
  expect(() => Locked('accounts/7', { maxHoldMs: value as number })).toThrow(InvalidArgumentError);
});
