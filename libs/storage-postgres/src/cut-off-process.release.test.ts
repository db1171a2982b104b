// @module-tag postgres
import { describe, it } from 'vitest';
import { CALL_NAMES, createPlainDatabase, sweepCutPoints } from './test-support/cut-points.js';

describe.each(['replacement', 'reload'] as const)('a %s', (next) => {
  it.each(CALL_NAMES)('takes over from a process that was cut off at any point of its %s', async (call) => {
    // The statements of a migration are many, and all in one transaction.
    await sweepCutPoints({ url: await createPlainDatabase(), call, next, stride: call === 'migration' ? 5 : 1 });
  });
});
