import { StateMachine } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { SystemClock } from '../runtime/system-clock.js';
import { ANONYMOUS } from '../auth/principal.js';
import { OPEN_ACCESS } from '../test-support/open-access.js';
import type { HandlerParts } from '../handlers/handler.js';
import type { RequestWith } from './handlers.js';
import { ReadRequests } from './read-requests.js';

const READS = [
  { op: 'get', key: 'colour', consistency: 'serializable' },
  { op: 'get', key: 'colour', revision: 7, consistency: 'serializable' },
  { op: 'range', range: { prefix: '' }, consistency: 'serializable' },
] as const satisfies readonly RequestWith<'read'>[];

function read(reader: StateMachine, request: RequestWith<'read'>) {
  // These reads use no other part of a node.
  const parts = { reader, clock: new SystemClock() } as unknown as HandlerParts;
  return new Promise((resolve, reject) => {
    const sink = {
      succeed: (_id: number, result: unknown) => resolve(result),
      fail: (_id: number, error: unknown) => reject(error),
    };
    new ReadRequests({ ...parts, access: OPEN_ACCESS }).execute([{ id: 1, request }], { sink, principal: ANONYMOUS });
  });
}

describe('a read without a barrier', () => {
  it.each(READS)('is refused by a node that has no state yet, as it knows of no key: %j', async (request) => {
    await expect(read(new StateMachine(), request)).rejects.toMatchObject({ code: 'UNAVAILABLE', retry: 'safe' });
  });

  it('is answered as soon as there is one, also when nothing was ever written', async () => {
    const machine = new StateMachine();
    machine.advance(1, 1);
    expect(await read(machine, READS[0])).toEqual({ revision: 1, record: null });
  });
});
