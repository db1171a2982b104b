import { invariant } from '@latchkey/raft';
import type { DurableState, LogStore, PersistBatch } from '@latchkey/replica';
import { readCheckpoint } from '../checkpoint/checkpoint-record.js';
import { claimStore, raiseStoreFormat } from '../identity/identity-record.js';
import type { StoreDirectory } from '../store-directory.js';
import { entryRecord, readEntries } from './log-entries.js';
import { headRecord, readHead } from './log-head.js';

export class LmdbLogStore implements LogStore {
  constructor(private readonly directory: StoreDirectory) {}

  async load(): Promise<DurableState> {
    const files = await this.directory.open();
    await claimStore(files, this.directory.options);
    const head = readHead(files.log);
    const { hardState, base } = head;
    return { hardState, base, entries: readEntries(files.log, head), checkpoint: readCheckpoint(files).meta };
  }

  async persist({ hardState, truncateFrom, entries }: PersistBatch): Promise<void> {
    const { log } = this.directory.owned();
    if (hardState === null && truncateFrom === null && entries.length === 0) return;
    const records = entries.map(entryRecord);
    await log.exclusive(() => {
      const head = readHead(log);
      invariant(truncateFrom === null || truncateFrom > head.base.index, 'a compacted entry was truncated');
      const keptIndex = Math.min(head.lastIndex, (truncateFrom ?? Infinity) - 1);
      const areConsecutive = entries.every((entry, at) => entry.index === keptIndex + 1 + at);
      invariant(areConsecutive, 'appended entries do not follow the end of the log');
      const next = { ...head, hardState: hardState ?? head.hardState, lastIndex: keptIndex + entries.length };
      return log.commit([...records, headRecord(next)]);
    });
  }

  async requireClusterVersion(version: number): Promise<void> {
    await raiseStoreFormat(this.directory.owned().log, version);
  }

  close(): Promise<void> {
    return this.directory.close();
  }
}
