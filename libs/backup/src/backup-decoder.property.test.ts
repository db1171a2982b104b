import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BackupDamaged } from './backup-damaged.js';
import { BackupDecoder } from './backup-decoder.js';
import { FRAME_TYPES, MAX_PAYLOAD_BYTES, PREFIX_BYTES } from './backup-format.js';
import { encodedBackup, HEADER } from './test-support/sample-backup.js';

type Frame = readonly [type: number, payload: Uint8Array];

const PREFIX = encodedBackup([]).subarray(0, PREFIX_BYTES);
const u32 = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');
const headerFrame = (header: unknown): Frame => [FRAME_TYPES.header, Buffer.from(JSON.stringify(header))];

/** Correct checksums let arbitrary payloads reach the parsers behind them. */
function fileOf(frames: readonly Frame[]): Buffer {
  let checksum = crc32(PREFIX);
  const parts = frames.flatMap(([type, payload]) => {
    const content = Buffer.concat([Buffer.of(type), u32(payload.length), payload]);
    checksum = crc32(content, checksum);
    return [content, u32(checksum)];
  });
  return Buffer.concat([PREFIX, ...parts]);
}

const anyHeader = fc.oneof(
  fc.constant(HEADER),
  fc.jsonValue(),
  fc
    .tuple(fc.constantFrom(...Object.keys(HEADER)), fc.jsonValue())
    .map(([name, value]) => ({ ...HEADER, [name]: value })),
);
const anyRow = fc
  .tuple(fc.uint8Array(), fc.uint8Array(), fc.option(fc.nat(), { freq: 2 }))
  .map(([key, value, wrongLength]): Frame => [
    FRAME_TYPES.rows,
    Buffer.concat([u32(key.length), u32(wrongLength ?? value.length), key, value]),
  ]);
const anyFrame = fc.oneof(anyRow, fc.tuple(fc.nat(4), fc.uint8Array({ maxLength: 48, size: 'max' })));

describe('the backup decoder', () => {
  it('refuses arbitrary frames with BackupDamaged, and with no other error', async () => {
    const reached = new Set<string>();
    await fc.assert(
      fc.property(anyHeader, fc.array(anyFrame, { maxLength: 3 }), (header, frames) => {
        const decoder = new BackupDecoder();
        expect(() => {
          for (const { type } of decoder.push(fileOf([headerFrame(header), ...frames]))) reached.add(type);
          decoder.finish();
        }).toThrow(BackupDamaged);
      }),
      { numRuns: 2_000 },
    );
    expect(reached).toEqual(new Set(['header', 'rows']));
  });

  it('refuses an oversized frame before buffering its payload', async () => {
    await fc.assert(
      fc.property(fc.nat(255), fc.integer({ min: MAX_PAYLOAD_BYTES + 1, max: 2 ** 32 - 1 }), (type, length) => {
        const start = Buffer.concat([fileOf([headerFrame(HEADER)]), Buffer.of(type), u32(length)]);
        expect(() => new BackupDecoder().push(start)).toThrow(BackupDamaged);
      }),
    );
  });
});
