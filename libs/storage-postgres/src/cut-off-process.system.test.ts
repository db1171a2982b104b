// @module-tag postgres
import { describe, it } from 'vitest';
import { IS_GATE, outsideGate } from '../../../test/support/gate.js';
import { CALL_NAMES, createPlainDatabase, sweepCutPoints, strideOf } from './test-support/cut-points.js';

describe.each(['replacement', ...outsideGate(['reload'] as const)] as const)('a %s, FAILURE-MODES 33', (next) => {
  it.each(CALL_NAMES)(
    'takes over from a process that was cut off in its %s',

    async (call) => {
      // The statements of a migration are many, and all in one transaction.
      const fineStride = call === 'migration' ? 5 : 1;
      const stride = IS_GATE ? strideOf(call) : fineStride;
      await sweepCutPoints({ url: await createPlainDatabase(), call, next, stride });
    },
  );
});
