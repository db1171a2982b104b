import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CodecError } from '../codec/codec-error.js';
import { decodeControl, encodeControl, type SocketIoPacket } from './control-packet.js';

const anyText = fc
  .tuple(
    fc.nat(6),
    fc.constantFrom('', '/peer,', '/'),
    fc.oneof(
      fc.json(),
      fc.string({ unit: 'binary' }),
      fc.nat(5_000).map((depth) => '['.repeat(depth)),
    ),
  )
  .map((parts) => parts.join(''));

function decoded(text: string): SocketIoPacket | null {
  try {
    return decodeControl(text, () => true);
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}

describe('a control packet of a peer or client', () => {
  it('gives a CodecError or a packet that survives a round trip, whatever its text', async () => {
    const types = new Set<number | undefined>();
    await fc.assert(
      fc.property(anyText, (text) => {
        const packet = decoded(text);
        types.add(packet?.type);
        if (packet !== null) expect(JSON.stringify(decoded(encodeControl(packet)))).toBe(JSON.stringify(packet));
      }),
      { numRuns: 3_000 },
    );
    expect([...types]).toEqual(expect.arrayContaining([undefined, 0, 2, 4]));
  });
});
