import { beforeAll, describe, expect, it, vi } from 'vitest';
import { environmentNumber } from '../../../support/environment-number.js';
import { STRATEGIES } from './fleet.js';
import { KINDS } from './intents.js';
import { runSequence } from './sequence.js';
import { MODES } from './write-step.js';

const DEFAULT_SEED_COUNT = 16;
const FIRST_SEED = environmentNumber('PROMISE_FIRST_SEED', 1);
const SEEDS = Array.from(
  { length: environmentNumber('PROMISE_SEEDS', DEFAULT_SEED_COUNT) },
  (_, index) => FIRST_SEED + index,
);

/** A rule that no sequence reaches would hold for nothing. */
const EVENTS = [
  [...KINDS, ...MODES, ...STRATEGIES, 'export', 'schema', 'newCode', 'readerRevoked'],
  ['SHADOWED', 'ROLLOUT_RUNNING', 'UNUSED', 'DEFAULTED', 'NO_EFFECT', 'FILE'],
  ['STRICT_REFUSED', 'SCHEMA_VIOLATION', 'NO_INSTANCES', 'CONFLICT'],
  ['rejected', 'applyFailed', 'overwritten', 'warning', 'authorRevoked'],
  [
    'cleanWrite',
    'cleanRollout',
    'notApplied',
    'ifRunning',
    'survivedDeploy',
    'rejectedInDeploy',
    'planAccepted',
    'planRejected',
  ],
].flat();

describe('a write without a warning reaches every instance that reads it, as its plan said, and no output leaks a value', () => {
  const counts = new Map<string, number>();

  // Revoked instances warn that they can no longer report.
  beforeAll(() => void vi.spyOn(process, 'emitWarning').mockReturnValue());

  it.for(SEEDS)('holds in the sequence of seed %i', (seed) => runSequence(seed, counts));

  if (SEEDS.length >= DEFAULT_SEED_COUNT)
    it('has met every kind of step, warning and outcome', () => {
      expect(EVENTS.filter((event) => !counts.has(event))).toEqual([]);
    });
});
