import { crc32 } from 'node:zlib';
import type { LogTail } from './log-row.js';

/** The hard state and the end of the log, which every log write records in the store row. */
export type DurableRow = { readonly currentTerm: number; readonly votedFor: string | null; readonly tail: LogTail };

/** A null vote is encoded as '', which is never a node id. */
export function checksumOfState({ currentTerm, votedFor, tail }: DurableRow): number {
  return crc32(`${currentTerm}|${votedFor ?? ''}|${tail.lastIndex}|${tail.checksum}`);
}
