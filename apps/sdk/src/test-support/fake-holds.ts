import { onTestFinished } from 'vitest';
import { registerHolds, type TokenHold } from '../fencing/token-holds.js';

export type FakeHold = TokenHold & { end(reason: unknown): void };

/** Above the tokens of any client that another test of this process has left open. */
let lastToken = 2 ** 40;

/** A hold of the lock `job`, which fences can find by its token until the test ends. */
export function fakeHold(facts: Partial<TokenHold> = {}): FakeHold {
  const controller = new AbortController();
  const end = (reason: unknown): void => controller.abort(reason);
  const hold = { fencingToken: ++lastToken, name: 'job', limitMs: Infinity, ended: controller.signal, end, ...facts };
  const source = new Set([hold]);
  registerHolds(source);
  onTestFinished(() => source.clear());
  return hold;
}
