import { describe, expect, it } from 'vitest';
import { simulate } from '../../simulator/index.js';
import { HAZARDS } from '../../simulator/standbys/hazards.js';
import { INCIDENTS, LARGE_STORE } from '../../simulator/standbys/incidents.js';
import { POOLER_INCIDENTS } from '../../simulator/standbys/pooler-incidents.js';
import { SLOW_DATABASE } from '../../simulator/standbys/slow-incidents.js';
import { reach, UNTIL_HUNG } from './reach.js';
import { SERIES } from './series.js';

describe('simulated standbys', UNTIL_HUNG, () => {
  it.for([
    ['each kind of incident', [SERIES.incidents], [...Object.keys(INCIDENTS), 'forwards']],
    ['processes that must not take over', [SERIES.hazards], [...Object.keys(HAZARDS), 'rescue']],
    [
      'overlapping incidents',
      [SERIES.overlappingIncidents, SERIES.overlappingPooled, SERIES.partlyPooled],
      ['takeover', 'route refuse'],
    ],
    ['no network between them', [SERIES.noNetwork], ['network missing']],
    ['a slow database', [SERIES.slowDatabase], Object.keys(SLOW_DATABASE)],
    [
      'a pooler',
      [SERIES.pooled],
      [...Object.keys(POOLER_INCIDENTS), 'crash', 'stop', 'database restart', 'slow database'],
    ],
    ['a large store', [SERIES.largeStore, SERIES.overlappingLargeStore], [...Object.keys(LARGE_STORE), 'renews early']],
  ] as const)('keep every invariant with %s', async ([, series, events]) => {
    await reach(
      series,
      events.map((event) => `standby ${event}`),
    );
  });

  it('give the same trace for the same seed', async () => {
    const options = { seed: 1, seconds: 5, profile: 'standbys' } as const;
    expect((await simulate(options)).traceHash).toBe((await simulate(options)).traceHash);
  });
});
