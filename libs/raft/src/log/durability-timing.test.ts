import { describe, expect, it } from 'vitest';
import { logIndex, persistId } from '../ids.js';
import {
  commandEntry,
  entriesOfTerms,
  hardState,
  membershipOf,
  N1,
  NO_BASE,
  snapshotAt,
} from '../test-support/raft-builders.js';
import { Durability } from './durability.js';
import { ENTRY_OVERHEAD_BYTES } from './entry-size.js';
import { RaftLog } from './raft-log.js';

/** Two entries are on disk. */
function newDisk() {
  const log = new RaftLog(NO_BASE, membershipOf([N1]), entriesOfTerms(1, 1));
  const durability = new Durability(log.lastIndex);
  const handOut = (nowMs = 0) => durability.takeWrite(hardState(1), log, nowMs);
  const append = (sizeBytes: number, nowMs = 0) => {
    log.append([commandEntry(log.lastIndex + 1, 1, new Uint8Array(sizeBytes - ENTRY_OVERHEAD_BYTES))]);
    durability.noteAppended(log.lastIndex);
    handOut(nowMs);
  };
  return { durability, handOut, append };
}

describe('the bytes that the store may be writing', () => {
  it('are those of all writes that were pending when it last made progress', () => {
    const { durability, append } = newDisk();
    for (const sizeBytes of [100, 200, 400]) append(sizeBytes);
    expect(durability.writingBytes).toBe(100);
    durability.completed(persistId(1), 10);
    expect(durability.writingBytes).toBe(600);
    append(800);
    durability.noteOtherWrite(7, 20);
    expect(durability).toMatchObject({ writingBytes: 1_400, lastWriteMs: 7, waitingSinceMs: 20 });
  });
});

describe('the time that a write took', () => {
  it('is not changed by a report that comes twice', () => {
    const { durability, append } = newDisk();
    append(100, 5);
    for (const nowMs of [30, 90]) durability.completed(persistId(1), nowMs);
    expect(durability.lastWriteMs).toBe(25);
  });
});

describe('the time that the other nodes took', () => {
  it('is known for each write once they have committed its last entry', () => {
    const { durability, append } = newDisk();
    for (const nowMs of [0, 10, 20]) append(100, nowMs);
    durability.noteCommitted(logIndex(3), 50);
    expect(durability.othersTookMs).toBe(50);
    durability.completed(persistId(1), 60);
    expect(durability.othersTookMs).toBe(Infinity);
    durability.noteCommitted(logIndex(4), 70);
    expect(durability.othersTookMs).toBe(60);
  });

  it('is known at the next commit for a write without entries', () => {
    const { durability, handOut } = newDisk();
    durability.noteHardState();
    handOut(10);
    durability.noteCommitted(logIndex(1), 50);
    expect(durability.othersTookMs).toBe(40);
  });
});

describe('a write', () => {
  it('is an installation only if it has a snapshot', () => {
    const { durability, append, handOut } = newDisk();
    expect(durability.isInstalling).toBe(false);
    append(100);
    durability.noteSnapshot({ snapshot: snapshotAt(3, 1), keepsTail: true, lastSharedIndex: logIndex(3) });
    handOut();
    expect(durability.isInstalling).toBe(false);
    durability.completed(persistId(1), 10);
    expect(durability.isInstalling).toBe(true);
  });
});
