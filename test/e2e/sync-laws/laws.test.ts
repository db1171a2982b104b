import { describe, expect, it } from 'vitest';
import { environmentNumber } from '../../support/environment-number.js';
import { Model, type Failure } from './model.js';
import { show } from './settings.js';
import { useStages } from './stage.js';
import { shorterThan, stepsOf, type Step } from './steps.js';

const DEFAULT_SEED_COUNT = 12;
const FIRST_SEED = environmentNumber('SYNC_FIRST_SEED', 1);
const SEED_COUNT = environmentNumber('SYNC_SEEDS', DEFAULT_SEED_COUNT);
const SEEDS = Array.from({ length: SEED_COUNT }, (_, index) => FIRST_SEED + index);
/** Shortening a sequence takes dozens of runs. */
const TIMEOUT_MS = 600_000;
const EVENTS = [
  ...['synced by platform', 'synced by shop', 'reverted', 'edit kept', 'edit ended', 'no effect'],
  ...['hand', 'secret', 'source', 'invalid'].map((evidence) => `refused: ${evidence}`),
];

const newStage = useStages();
const events = new Set<string>();

async function play(steps: readonly Step[]): Promise<Failure | null> {
  await using stage = newStage();
  return await new Model(stage, events).run(steps);
}

/** Leaves out whatever the violation does not need. */
async function shortened(failure: Failure, triedCount: number = 0): Promise<Failure> {
  const steps = [...shorterThan(failure.steps)][triedCount];
  if (steps === undefined) return failure;
  const other = await play(steps);
  return other?.violation[0] === failure.violation[0]
    ? shortened(other, triedCount)
    : shortened(failure, triedCount + 1);
}

const textOf = ({ violation, steps, output }: Failure): string =>
  [violation.join(': '), ...steps.map(show), `The last sync printed ${output}`].join('\n');

describe('the four laws of a sync', () => {
  it.for(SEEDS)('hold in the sequence of seed %i', { timeout: TIMEOUT_MS }, async (seed) => {
    const failure = await play(stepsOf(seed));
    expect(failure?.violation, failure === null ? '' : textOf(await shortened(failure))).toBeUndefined();
  });

  if (SEED_COUNT >= DEFAULT_SEED_COUNT)
    it('have met every kind of outcome', () => {
      expect(EVENTS.filter((event) => !events.has(event))).toEqual([]);
    });
});
