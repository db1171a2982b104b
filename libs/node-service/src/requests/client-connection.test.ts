import { describe, expect, it } from 'vitest';
import {
  errorBody,
  MAX_PENDING_REQUESTS_PER_CONNECTION,
  MAX_REQUESTS_PER_FRAME,
  parseFrame,
  type ClientRequest,
  type ClientResult,
  type ResponseFrame,
  type WireRecord,
} from '@latchkey/contracts';
import { eventLoopScheduler } from '@latchkey/scheduler';
import type { RequestExecutor } from './request-executor.js';
import type { Acquisition } from '../locks/acquisition.js';
import type { WatchOpener } from '../watch/watch-opener.js';
import { answerBytes } from './answer-bytes.js';
import type { RolloutWatches } from '../config/rollouts/rollout-watches.js';
import { ClientConnection } from './client-connection.js';
import type { EvictionWatches } from '../locks/eviction-watches.js';
import { OPEN_ACCESS } from '../test-support/open-access.js';
import { HoldWatches } from '../locks/hold-watches.js';

const VALUE_BYTES = 512 * 1024;
const REQUESTS = 100;
/** The most that is gathered, and the answer that is one too many. */
const MAX_FRAME_OF_ANSWERS_BYTES = 5 * 1024 * 1024;
/** After as many requests as may be unanswered. */
const NEXT_ID = MAX_PENDING_REQUESTS_PER_CONNECTION + 1;

const record: WireRecord = {
  key: 'colour',
  value: new Uint8Array(VALUE_BYTES),
  createRevision: 1,
  modRevision: 1,
  version: 1,
  lease: null,
  updatedAtMs: 0,
};

type Execute = RequestExecutor['execute'];

/** A client's connection to a node that does as `execute` says, and the frames that leave. */
class TestConnection {
  readonly frames: ResponseFrame[] = [];
  readonly #connection: ClientConnection;

  constructor(execute: Execute) {
    // No watch is opened, and of the executor a connection knows this alone.
    const parts = {
      access: OPEN_ACCESS,
      reader: { lease: () => null },
      scheduler: eventLoopScheduler,
      executor: { execute } as RequestExecutor,
      watches: {} as WatchOpener,
      holds: new HoldWatches({ timedHold: () => null }, async () => undefined),
      evictions: {} as EvictionWatches,
      rollouts: {} as RolloutWatches,
    };
    this.#connection = new ClientConnection(
      { ...parts, limits: { maxValueBytes: VALUE_BYTES } },
      {
        unsentBytes: 0,
        scheduleFlush: (flush) => process.nextTick(flush),
        sizeOf: () => 0,
        sendResponses: (responses) => this.frames.push(responses),
        sendWatch: () => undefined,
      },
    );
  }

  /** Ids grow by one from `firstId`. */
  async receive(requests: readonly ClientRequest[], firstId = 1): Promise<void> {
    const frame = parseFrame([0, null, requests.map((request, index) => [firstId + index, request])]);
    if (typeof frame === 'string') throw new Error(frame);
    this.#connection.receive(frame);
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** By the ids of the requests: 'ok' or the code of the error. */
  get answers(): Readonly<Record<number, string>> {
    return Object.fromEntries(this.frames.flat().map(([id, ok, answer]) => [id, ok === 1 ? 'ok' : answer.code]));
  }
}

/** Every request of one frame is answered with `result` at once. @returns the frames that leave */
async function answering(result: ClientResult): Promise<readonly ResponseFrame[]> {
  const connection = new TestConnection((requests, _origin, sink) => {
    for (const { id } of requests) sink.succeed(id, result);
  });
  await connection.receive(Array.from({ length: REQUESTS }, () => ({ op: 'status' })));
  return connection.frames;
}

const frameOf = (request: ClientRequest): readonly ClientRequest[] =>
  Array.from({ length: MAX_REQUESTS_PER_FRAME }, () => request);

const bytesOf = (frame: ResponseFrame): number =>
  frame.reduce((sum, [, ok, answer]) => sum + (ok === 1 ? answerBytes(answer) : 0), 0);

describe('what becomes known in one turn', () => {
  it('leaves in one frame', async () => {
    const frames = await answering({ revision: 1 });
    expect(frames.map((frame) => frame.length)).toEqual([REQUESTS]);
  });

  it('leaves in several when it is much, as one of all could take any memory', async () => {
    const frames = await answering({ revision: 1, previous: record });
    expect(frames.flat()).toHaveLength(REQUESTS);
    for (const frame of frames) expect(bytesOf(frame)).toBeLessThan(MAX_FRAME_OF_ANSWERS_BYTES);
  });

  it('is not sent when one answer alone is more than any client takes', async () => {
    const frames = await answering({
      revision: 1,
      deleted: REQUESTS,
      previous: Array.from({ length: REQUESTS }, () => record),
    });
    expect(new Set(frames.flat().map(([, , answer]) => ('code' in answer ? answer.code : 'ok')))).toEqual(
      new Set(['OUTCOME_UNKNOWN']),
    );
  });
});

describe('a client that waits for as many locks as it may', () => {
  const LEASE = '0000000000000001';
  const acquire: ClientRequest = { op: 'acquire', space: 'locks', name: 'l', lease: LEASE };
  const release: ClientRequest = { op: 'release', space: 'locks', name: 'l', lease: LEASE };

  /** Whoever asks for a lock waits until it is cancelled; all else is answered at once. */
  const lockIsHeld: Execute = (requests, _origin, sink) => {
    for (const { id, request } of requests) {
      if (request.op !== 'acquire') sink.succeed(id, {});
      // All that a connection does with it.
      else sink.waits(id, { cancel: () => sink.fail(id, errorBody('CANCELLED', 'cancelled')) } as Acquisition);
    }
  };

  async function waiting(): Promise<TestConnection> {
    const connection = new TestConnection(lockIsHeld);
    for (let firstId = 1; firstId < NEXT_ID; firstId += MAX_REQUESTS_PER_FRAME)
      await connection.receive(frameOf(acquire), firstId);
    return connection;
  }

  it('may wait for no more, and do everything else', async () => {
    const connection = await waiting();
    await connection.receive([acquire, release, { op: 'status' }], NEXT_ID);
    expect(connection.answers).toEqual({ [NEXT_ID]: 'OVERLOADED', [NEXT_ID + 1]: 'ok', [NEXT_ID + 2]: 'ok' });
  });

  it('may wait for another one when it has given up one of them', async () => {
    const connection = await waiting();
    await connection.receive([{ op: 'cancel', request: 1 }, acquire, acquire], NEXT_ID);
    expect(connection.answers).toEqual({ 1: 'CANCELLED', [NEXT_ID]: 'ok', [NEXT_ID + 2]: 'OVERLOADED' });
  });
});

describe('a client with too many questions that are not answered yet', () => {
  it('is refused the next one', async () => {
    const connection = new TestConnection(() => undefined);
    for (let firstId = 1; firstId < NEXT_ID; firstId += MAX_REQUESTS_PER_FRAME)
      await connection.receive(frameOf({ op: 'status' }), firstId);
    expect(connection.answers).toEqual({});
    await connection.receive([{ op: 'status' }], NEXT_ID);
    expect(connection.answers).toEqual({ [NEXT_ID]: 'OVERLOADED' });
  });
});
