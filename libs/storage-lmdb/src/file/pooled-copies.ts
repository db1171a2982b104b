const POOL_BYTES = 64 * 1024;
/** Up to this length, a loop is faster than making a view to copy from. */
const MAX_LOOPED_BYTES = 64;

/** Kept apart from its view, because reading the `buffer` of an array calls into the runtime. */
let memory = new ArrayBuffer(0);
let pool = new Uint8Array(memory);
let usedBytes = 0;

/** Copies the bytes into memory that neighbouring copies share, and that is never reused. */
export function pooledCopy(source: Uint8Array, start: number, end: number): Uint8Array {
  const length = end - start;
  if (length > POOL_BYTES / 16) return new Uint8Array(viewOf(source, start, length));
  if (usedBytes + length > pool.length) {
    memory = Buffer.allocUnsafeSlow(POOL_BYTES).buffer;
    pool = new Uint8Array(memory);
    usedBytes = 0;
  }
  const copy = new Uint8Array(memory, usedBytes, length);
  usedBytes += length;
  if (length > MAX_LOOPED_BYTES) copy.set(viewOf(source, start, length));
  else for (let index = 0; index < length; index += 1) copy[index] = source[start + index] ?? 0;
  return copy;
}

function viewOf(source: Uint8Array, start: number, length: number): Uint8Array {
  return new Uint8Array(source.buffer, source.byteOffset + start, length);
}
