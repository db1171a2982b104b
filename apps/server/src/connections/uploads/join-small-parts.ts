const SMALL_PART_BYTES = 1024;

/** Joins the small parts at the end of the list. Each costs hundreds of bytes, and a sender can make one of every byte. */
export function joinSmallParts(parts: Buffer[]): void {
  let start = parts.length;
  while ((parts[start - 1]?.length ?? Infinity) < SMALL_PART_BYTES) start -= 1;
  if (parts.length - start < 2) return;
  const small = parts.splice(start);
  // `Buffer.concat` would take a slice of Node's pool, and keep all of that pool alive.
  const joined = Buffer.alloc(small.reduce((sum, { length }) => sum + length, 0));
  small.reduce((offset, part) => offset + part.copy(joined, offset), 0);
  parts.push(joined);
}
