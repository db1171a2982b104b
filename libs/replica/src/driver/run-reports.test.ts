import { logIndex, persistId, term } from '@latchkey/raft';
import { describe, expect, it } from 'vitest';
import type { RaftRun } from '../persistence/raft-run.js';
import { RunReports, type RunReport, type RunReportsOptions } from './run-reports.js';

const batch = { byteCount: 3, durationMs: 4, entries: [], lastPersistId: persistId(7) };
const effect = { persistId: persistId(7), term: term(2), round: 5 };
const index = logIndex(9);

/** Lists the calls that a report causes, in order. */
function callsFor(type: RunReport['type'], world: { current?: object | null; run?: null; checkpoints?: null } = {}) {
  const calls: unknown[][] = [];
  const spy = (part: string): unknown =>
    new Proxy(
      {},
      {
        get:
          (_, name: string) =>
          (...given: unknown[]) =>
            calls.push([`${part}.${name}`, ...given]),
      },
    );
  const { run = spy('run'), current = run, checkpoints = spy('checkpoints') } = world;
  const options = {
    currentRun: () => current as RaftRun | null,
    step: (input: unknown) => void calls.push(['step', input]),
    watermark: spy('watermark'),
    observer: checkpoints === null ? {} : spy('observer'),
    checkpoints,
  };
  new RunReports(options as RunReportsOptions).take({ type, run, batch, effect, index } as unknown as RunReport);
  return calls;
}

const PERSISTED = [
  ['run.release', 7],
  ['step', { type: 'persisted', persistId: 7 }],
];

describe.each([
  [
    'durable',
    [
      ['watermark.persisted', batch],
      ['observer.persisted', { entryCount: 0, byteCount: 3, durationMs: 4 }],
      ...PERSISTED,
      ['checkpoints.logWritten'],
    ],
  ],
  ['snapshotInstalled', [['watermark.installed', effect], ['checkpoints.installed'], ...PERSISTED]],
  ['claimConfirmed', [['step', { type: 'claimConfirmed', term: 2, round: 5 }]]],
  ['checkpointed', [['watermark.checkpointed', 9], ['step', { type: 'checkpointed', index }], ['checkpoints.applied']]],
] as const)('the report %s', (type, expected) => {
  it('reaches the core of its run', () => {
    expect(callsFor(type)).toEqual(expected);
    expect(callsFor(type, { checkpoints: null })).toEqual(
      expected.filter(([name]) => typeof name === 'string' && !/^(check|obs)/.test(name)),
    );
  });

  it.each([{}, null])('counts for nothing once the run is %j', (current) => {
    expect(callsFor(type, { current })).toEqual([]);
  });
});

it('ignores a checkpoint that began and ended between two runs', () => {
  expect(callsFor('checkpointed', { run: null })).toEqual([]);
});
