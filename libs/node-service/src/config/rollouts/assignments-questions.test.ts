import { atOnce } from '@latchkey/scheduler';
import { describe, expect, it } from 'vitest';
import { bytes, lease, put } from '../../../../state-machine/src/test-support/commands.js';
import { APP, reading, starting } from '../../../../state-machine/src/test-support/fleet.js';
import { StagedFleet } from '../../../../state-machine/src/test-support/staged-fleet.js';
import { assignmentsOf } from './assignments.js';

const QUESTION_ID = 99;
const WRITE = { 'app/limits/size': '7' };

function asked({ state }: StagedFleet, number: number, values: Record<string, string>, readerId = 0) {
  const candidate = new Map(Object.entries(values).map(([name, value]) => [name, bytes(value)]));
  const questions = [{ id: QUESTION_ID, readerId, candidate }];
  const { assignments } = atOnce(assignmentsOf(state, lease(number), () => true, questions));
  return assignments.filter(({ id }) => id === QUESTION_ID);
}

describe('the question about a write', () => {
  it('asks one reader to check the values of its own layers', () => {
    const changes = [{ key: 'limits/size', value: bytes('7') }];
    const terms = { role: 'check', isAnswered: false, wantsDeclared: true, readers: [0] };
    expect(asked(new StagedFleet().join(1), 1, WRITE)).toMatchObject([{ ...terms, namespace: 'app', changes }]);
  });

  it('names the namespace of its reader even if it has no value for that', () => {
    const fleet = new StagedFleet().join(1);
    fleet.do(reading(1, { path: '' }));
    expect(asked(fleet, 1, { 'other/limits/size': '7' })).toMatchObject([{ namespace: 'app', changes: [] }]);
  });

  it('is dropped if its reader has closed', () => {
    expect(asked(new StagedFleet().join(1), 1, WRITE, 5)).toEqual([]);
  });

  it('gives only a canary the stored values in place of those that it tries', () => {
    const fleet = new StagedFleet().join(2);
    fleet.run(put(`${APP}limits/max`, '1'), starting({ 'limits/max': '5', 'limits/min': '2' }, [1]));
    fleet.pass();
    const written = { key: 'limits/size', value: bytes('7') };
    const stored = [
      { key: 'limits/max', value: bytes('1') },
      { key: 'limits/min', value: null },
    ];
    expect([1, 2].map((number) => asked(fleet, number, WRITE)[0]?.changes)).toEqual([[...stored, written], [written]]);
  });
});
