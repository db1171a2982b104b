import { leaseId } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { commandOrigin } from './request-origin.js';

const SESSION = { type: 'session', leaseId: leaseId('00000000000000ab'), acknowledgedThrough: 3 } as const;
const PUT = { op: 'put', key: 'a', value: new Uint8Array(1) } as const;
const FIRST = { id: 4, request: PUT };
const SECOND = { id: 6, request: { ...PUT, follows: 4 } };

it('puts the order of writes into the log only where every member can read it', () => {
  expect(commandOrigin(SESSION, [FIRST, SECOND], 10)).toEqual({ ...SESSION, sequences: [4, 6], follows: [0, 4] });
  expect(commandOrigin(SESSION, [FIRST, SECOND], 9)).toEqual({ ...SESSION, sequences: [4, 6] });
  expect(commandOrigin(SESSION, [FIRST], 10)).toEqual({ ...SESSION, sequences: [4] });
});
