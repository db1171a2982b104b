import { errorBody, type ErrorBody } from '@latchkey/contracts';
import { schedulerOf, TURN_MS } from '@latchkey/scheduler';
import { describe, expect, it, vi } from 'vitest';
import { microtasksDone, VirtualClock } from '../../../../test/support/virtual-clock.js';
import { ANONYMOUS } from '../auth/principal.js';
import { PastValues } from '../cluster/history/past-values.js';
import { NO_LEADER } from '../leases/lessor/test-support/local-log.js';
import { ColdLog } from '../test-support/cold-log.js';
import { OPEN_ACCESS } from '../test-support/open-access.js';
import { WireError } from '../wire/wire-error.js';
import type { RequestWith } from './handlers.js';
import { ReadRequests } from './read-requests.js';
import type { ReadSink } from '../call/read-sink.js';

type Read = RequestWith<'read'>;

const DENIED = errorBody('PERMISSION_DENIED', 'revoked');
const FULL = new WireError(errorBody('OVERLOADED', 'too much is unread'));
const GET: Read = { op: 'get', key: 'a' };
const RANGE: Read = { op: 'range', range: { key: 'a' } };

/** A node at revision 2, whose read barrier brings one more write. Each response is listed as its id, and its revision or error. */
function setUp() {
  const [clock, log] = [new VirtualClock(), new ColdLog()];
  log.put('a');
  const readBarrier = vi.fn(() => microtasksDone().then(() => log.put('a')));
  const access = {
    guard: vi.fn(OPEN_ACCESS.guard.bind(OPEN_ACCESS)),
    admit: vi.fn((): Promise<ErrorBody | null> | null => null),
    requestDenial: vi.fn((): ErrorBody | null => null),
  };
  const reader = log.machine;
  const past = new PastValues({ reader, readRows: log.readRows, onCorrupt: () => undefined });
  const requests = new ReadRequests({ reader, clock, past, readBarrier, access, config: { reader } } as never);
  const responses: string[] = [];
  const unread = { refusal: null as WireError | null, assertRoom: vi.fn<() => void>() };
  const sink: ReadSink = {
    succeed: (id, result) => responses.push(`${id} at ${Object(result).revision}`),
    fail: (id, { code }) => responses.push(`${id} ${code}`),
  };
  const send = (reads: readonly Read[], isLimited = true): void =>
    requests.execute(
      reads.map((request, id) => ({ id, request })),
      { sink: isLimited ? { ...sink, unread: unread as never } : sink, principal: ANONYMOUS },
    );
  const settled = async (): Promise<string[]> => {
    await microtasksDone();
    await clock.settle();
    return responses.splice(0);
  };
  const read = (...reads: Read[]): Promise<string[]> => (send(reads), settled());
  return { clock, log, readBarrier, access, unread, responses, send, settled, read };
}

describe.each([GET, RANGE])('a read of $op', (request) => {
  const serializable = { ...request, consistency: 'serializable' } as Read;

  it('waits for a read barrier, unless it is serializable', async () => {
    const { read, readBarrier, access } = setUp();
    expect([await read(serializable), readBarrier.mock.calls]).toEqual([['0 at 2'], []]);
    expect(await read(request, serializable, { ...request, consistency: 'linearizable' })).toEqual([
      '1 at 2',
      '0 at 3',
      '2 at 3',
    ]);
    readBarrier.mockRejectedValue(NO_LEADER);
    expect(await read(request, request)).toEqual(['0 UNAVAILABLE', '1 UNAVAILABLE']);
    expect(access.guard.mock.lastCall).toEqual(request === GET ? undefined : [ANONYMOUS, []]);
  });

  it('is decided by the rights after its wait', async () => {
    const { send, settled, read, access } = setUp();
    access.admit.mockResolvedValueOnce(DENIED).mockResolvedValueOnce(null);
    expect(await read(serializable, serializable)).toEqual(['0 PERMISSION_DENIED', '1 at 2']);
    access.admit.mockResolvedValueOnce(null);
    send([serializable, request]);
    access.requestDenial.mockReturnValue(DENIED);
    expect(await settled()).toEqual(['0 PERMISSION_DENIED', '1 PERMISSION_DENIED']);
  });

  it('of an old value is refused if the client has stopped reading meanwhile', async () => {
    const { log, send, settled, read, unread } = setUp();
    const old = { ...serializable, revision: 2 } as Read;
    log.put('a');
    log.save();
    send([old], false);
    expect([...(await settled()), ...(await read(old))]).toEqual(['0 at 3', '0 at 3']);
    send([old]);
    unread.refusal = FULL;
    expect(await settled()).toEqual(['0 OVERLOADED']);
    log.gate = Promise.reject(FULL);
    expect(await read(old)).toEqual(['0 OVERLOADED']);
  });
});

it.each([
  [128, 128],
  [129, 128],
  [301, 151],
])('of %i reads, answers %i in the first turn, and all once and in order', async (count, firstCount) => {
  const { clock, send, settled, responses } = setUp();
  const defer = vi.spyOn(clock, 'defer');
  send(Array.from({ length: count }, () => GET));
  await microtasksDone().then(microtasksDone);
  expect([responses.length, defer.mock.calls.length]).toEqual([firstCount, Number(count > firstCount)]);
  expect(await settled()).toEqual(Array.from({ length: count }, (_, id) => `${id} at 3`));
});

it('keeps the order of reads that the scheduler interrupts', async () => {
  const { clock, access, read } = setUp();
  const scheduler = schedulerOf(clock);
  const admit = vi.spyOn(scheduler, 'admit');
  access.requestDenial.mockImplementationOnce(() => (scheduler.charge(TURN_MS), null));
  expect([await read(GET, RANGE, GET, RANGE, GET), admit.mock.calls.length]).toEqual([
    ['0 at 3', '1 at 3', '2 at 3', '3 at 3', '4 at 3'],
    2,
  ]);
});
