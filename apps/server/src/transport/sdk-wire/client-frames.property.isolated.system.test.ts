import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { InvalidRequest, MAX_FRAME_BYTES, MAX_VALUE_BYTES, parseFrame, parseRequest } from '@latchkey/contracts';
import { decodeFrame, MalformedFrame } from './frame-decoder.js';

const packr = new Packr({ useRecords: false, variableMapSize: true });
const RUNS = { numRuns: 2_000 };
const lease = '00000000000000ff';
const put = { op: 'put', key: 'ключ', value: Buffer.of(0, 255), lease, ifRevision: 2 ** 40 };
const anyRequest = fc.constantFrom<object>(
  put,
  { op: 'acquire', space: 'locks', name: 'a', lease, waitMs: 5, owner: { job: [1.5, null] } },
  { op: 'watch', range: { prefix: 'a' }, fromRevision: 7, previous: true },
  {
    op: 'txn',
    compare: [{ range: { key: 'a' }, target: 'version', result: 'equal', operand: 0 }],
    success: [put],
    failure: [],
  },
);
const frameOf = (request: object): Buffer => Buffer.from(packr.pack([0, lease, [[1, request]]]));

/** Runs every parsing stage of the gateway. An untyped error escapes, as it would to stop the node. */
function verdictOn(bytes: Buffer): string {
  try {
    const frame = parseFrame(decodeFrame(bytes));
    if (typeof frame === 'string') return 'bad frame';
    const requests = frame.requests.map(([, request]) => parseRequest(request, { maxValueBytes: MAX_VALUE_BYTES }));
    return requests.some((request) => request instanceof InvalidRequest) ? 'bad request' : 'accepted';
  } catch (error) {
    if (error instanceof MalformedFrame) return 'bad encoding';
    throw error;
  }
}

describe('a client frame', () => {
  it('with any bytes overwritten gives requests or a typed error', async () => {
    const verdicts = new Set<string>();
    await fc.assert(
      fc.property(anyRequest, fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 }), (request, edits) => {
        const bytes = frameOf(request);
        for (const [position, byte] of edits) bytes[position % bytes.length] = byte;
        verdicts.add(verdictOn(bytes));
      }),
      RUNS,
    );
    expect(verdicts).toEqual(new Set(['accepted', 'bad encoding', 'bad frame', 'bad request']));
  });

  it('with any value in any field costs at most that request', async () => {
    await fc.assert(
      fc.property(anyRequest, fc.nat(), fc.jsonValue(), (request, position, value) => {
        const fields = Object.keys(request);
        const changed = { ...request, [fields[position % fields.length] ?? '']: value };
        expect(['accepted', 'bad request']).toContain(verdictOn(frameOf(changed)));
      }),
      RUNS,
    );
  });

  it.each(['91', '81a0', 'dcffff', 'dd003f0000', 'df001f0000a0'])(
    'full of nested %s headers is refused without allocating what they announce',
    (hex) => {
      const bytes = Buffer.alloc(MAX_FRAME_BYTES, hex, 'hex');
      const before = process.memoryUsage().heapUsed;
      expect(verdictOn(bytes)).toBe('bad encoding');
      expect(process.memoryUsage().heapUsed - before).toBeLessThan(16 * MAX_FRAME_BYTES);
    },
  );
});
