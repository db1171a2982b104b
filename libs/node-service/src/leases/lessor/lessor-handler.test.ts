import { describe, expect, it } from 'vitest';
import { leaseId } from '@latchkey/state-machine';
import { answerQuestion, decodeAnswers, encodeQuestion, MAX_LEASES_PER_QUESTION } from './lessor-handler.js';
import { LEASE, TTL_MS, world } from './test-support/lessor-world.js';

const UNKNOWN = leaseId('0000000000000002');
const AGE_MS = 100;

async function leader() {
  const { clock, lessor, grant } = world();
  lessor.start(1);
  grant();
  await clock.advance(AGE_MS);
  return lessor;
}

describe('a request to the lessor', () => {
  it.each([
    ['renew', TTL_MS],
    ['remaining', TTL_MS - AGE_MS],
  ] as const)('of type %s gets one response for each lease, in order', async (type, remainingMs) => {
    const body = await answerQuestion(await leader(), encodeQuestion({ type, leaseIds: [UNKNOWN, LEASE] }));
    expect(decodeAnswers(body)).toEqual(['gone', { ttlMs: TTL_MS, remainingMs }]);
  });

  it('may name a limited number of leases', async () => {
    const lessor = await leader();
    const ask = (count: number) =>
      answerQuestion(lessor, encodeQuestion({ type: 'remaining', leaseIds: Array(count).fill(UNKNOWN) }));
    expect(decodeAnswers(await ask(MAX_LEASES_PER_QUESTION))).toHaveLength(MAX_LEASES_PER_QUESTION);
    await expect(ask(MAX_LEASES_PER_QUESTION + 1)).rejects.toThrow('malformed lease list');
  });

  it.each([
    [null, 'lessor request'],
    [7, 'lessor request'],
    [{ type: 'renew' }, 'lessor request'],
    [{ leaseIds: [LEASE] }, 'lessor request'],
    [{ type: 'revoke', leaseIds: [LEASE] }, 'lessor request'],
    [{ type: 'renew', leaseIds: LEASE }, 'lease list'],
    [{ type: 'renew', leaseIds: [LEASE, 'no id'] }, 'lease list'],
    [{ type: 'renew', leaseIds: [[LEASE]] }, 'lease list'],
  ])('is refused as %j', async (question, what) => {
    const body = new TextEncoder().encode(JSON.stringify(question));
    await expect(answerQuestion(await leader(), body)).rejects.toThrow(`malformed ${what}`);
  });
});
