import { expect, it, vi } from 'vitest';
import { nameOf, planned, selected } from '../test-support/fake-postgres.js';

/** The module remembers whether it may ask for the id. */
async function newProcess() {
  vi.resetModules();
  const { fenceTransactionId } = await import('./transaction-state.js');
  const asked: string[] = [];
  const idFor = (answers: Record<string, string>) =>
    fenceTransactionId({
      query: (text) => {
        asked.push(nameOf(text));
        const answer = answers[nameOf(text)];
        return answer === undefined ? planned() : Promise.resolve(selected(answer));
      },
    });
  return { asked, idFor };
}

it('asks for the id of a transaction only once it knows that it may', async () => {
  const { asked, idFor } = await newProcess();
  const ids = [await idFor({ 'id?': '11' }), await idFor({ 'allowed?': 'yes', 'id?': '12' })];
  expect([...ids, await idFor({ 'id?': '13' }), await idFor({})]).toEqual([null, '12', '13', null]);
  expect(asked).toEqual(['allowed?', 'status?', 'allowed?', 'id?', 'id?', 'id?']);
});

it('takes only digits for an id, because it becomes part of a statement', async () => {
  const { idFor } = await newProcess();
  for (const id of ['1) OR (true', 'x1', '']) expect(await idFor({ 'allowed?': 'yes', 'id?': id })).toBeNull();
});
