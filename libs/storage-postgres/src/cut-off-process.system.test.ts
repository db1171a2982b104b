// @module-tag postgres
import { describe, it } from 'vitest';
import { CALL_NAMES, createPlainDatabase, sweepCutPoints, strideOf } from './test-support/cut-points.js';

describe('a replacement, FAILURE-MODES 33', () => {
  it.each(CALL_NAMES)('takes over from a process that was cut off in its %s', async (call) => {
    await sweepCutPoints({ url: await createPlainDatabase(), call, next: 'replacement', stride: strideOf(call) });
  });
});
