import { expect, it, vi } from 'vitest';
import * as sdk from '../index.js';

it('recognises every exported error of another copy of the SDK, as exactly as its own', async () => {
  vi.resetModules();
  const copy = await import('../index.js');
  expect(copy.LockHeldError).not.toBe(sdk.LockHeldError);
  const names = Object.keys(sdk).filter((name) => name.endsWith('Error'));
  for (const thrown of names)
    for (const caught of names) {
      const Caught = Reflect.get(sdk, caught);
      const isOwnKind = Caught.prototype.isPrototypeOf(Object.create(Reflect.get(sdk, thrown).prototype));
      expect(Object.create(Reflect.get(copy, thrown).prototype) instanceof Caught, `${thrown}, ${caught}`).toBe(
        isOwnKind,
      );
    }
});

it("keeps an application's subclass exact, and takes no other value for an error", () => {
  class OrderBusy extends sdk.LockHeldError {}
  expect(new OrderBusy('')).toBeInstanceOf(sdk.LatchkeyError);
  expect(new OrderBusy('')).toBeInstanceOf(OrderBusy);
  expect(new sdk.LockHeldError('')).not.toBeInstanceOf(OrderBusy);
  for (const value of [null, undefined, 'text', Object.create(null), { name: 'LockHeldError' }])
    expect(value instanceof sdk.LockHeldError).toBe(false);
});
