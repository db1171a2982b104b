import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { revision, type LeaseId } from '../ids.js';
import type { Outcome } from '../outcomes.js';
import { lease } from '../test-support/commands.js';
import { Sessions } from './sessions.js';

const IDS = [lease(1), lease(2)];
const SEQUENCES = [1, 2, 3, 4, 5];

type Model = { acknowledged: number; readonly outcomes: Map<number, Outcome> };

const steps = fc.array(
  fc.record({
    type: fc.constantFrom('remember', 'remember', 'remember', 'acknowledge', 'checkpoint', 'checkpoint', 'end'),
    id: fc.constantFrom(...IDS),
    sequence: fc.constantFrom(...SEQUENCES),
  }),
  { minLength: 25, maxLength: 25 },
);

/** Applies the changes to `rows`. A deletion must find its row. */
function save(sessions: Sessions, rows: Map<string, unknown>): void {
  const changes = sessions.takeChanges();
  for (const { leaseId, sequence } of changes.gone) expect(rows.delete(`${leaseId}/${sequence}`)).toBe(true);
  for (const { leaseId, sequence, outcome } of changes.outcomes) rows.set(`${leaseId}/${sequence}`, outcome);
  for (const { leaseId, acknowledgedThrough } of changes.sessions) {
    if (acknowledgedThrough === null) expect(rows.delete(leaseId)).toBe(true);
    else rows.set(leaseId, acknowledgedThrough);
  }
}

function rowsOf(models: ReadonlyMap<LeaseId, Model>): Record<string, unknown> {
  const rows: Record<string, unknown> = {};
  for (const [id, { acknowledged, outcomes }] of models) {
    if (acknowledged > 0) rows[id] = acknowledged;
    for (const [sequence, outcome] of outcomes) rows[`${id}/${sequence}`] = outcome;
  }
  return rows;
}

const recall = (model: Model | undefined, sequence: number): Outcome | 'acknowledged' | null =>
  sequence <= (model?.acknowledged ?? 0) ? 'acknowledged' : (model?.outcomes.get(sequence) ?? null);

it('each session keeps exactly its unacknowledged outcomes, in memory and in rows, across checkpoints', async () => {
  const property = fc.property(steps, (list) => {
    const [sessions, models, rows] = [new Sessions(), new Map<LeaseId, Model>(), new Map<string, unknown>()];
    for (const [index, { type, id, sequence }] of list.entries()) {
      const model = models.get(id) ?? { acknowledged: 0, outcomes: new Map() };
      models.set(id, model);
      if (type === 'remember' && recall(model, sequence) === null) {
        const outcome: Outcome = { type: 'put', revision: revision(index + 2), previous: null };
        sessions.remember(id, sequence, outcome);
        model.outcomes.set(sequence, outcome);
      } else if (type === 'acknowledge') {
        expect(sessions.acknowledge(id, sequence)).toBe(sequence > model.acknowledged);
        model.acknowledged = Math.max(model.acknowledged, sequence);
        for (const each of SEQUENCES.slice(0, sequence)) model.outcomes.delete(each);
      } else if (type === 'end') {
        sessions.end(id);
        models.delete(id);
      } else if (type === 'checkpoint') save(sessions, rows);
    }
    expect(IDS.map((id) => [sessions.outcomeCount(id), SEQUENCES.map((each) => sessions.recall(id, each))])).toEqual(
      IDS.map((id) => [models.get(id)?.outcomes.size ?? 0, SEQUENCES.map((each) => recall(models.get(id), each))]),
    );
    save(sessions, rows);
    expect(Object.fromEntries(rows)).toEqual(rowsOf(models));
  });
  await fc.assert(property, { numRuns: 60 });
});
