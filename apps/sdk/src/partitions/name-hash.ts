import { createHash } from 'node:crypto';

/** The first four bytes of the SHA-256 of the UTF-8 text, big-endian. Users store its results, so it never changes. */
export const hashOf = (text: string): number => createHash('sha256').update(text).digest().readUInt32BE(0);
