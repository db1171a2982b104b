import type { DurableState, LogStore, PersistBatch } from '@latchkey/replica';
import { readCheckpoint } from '../checkpoint/checkpoint-record.js';
import type { RecordFile } from '../file/record-file.js';
import { allowsSegments, claimStore, raiseStoreFormat } from '../identity/identity-record.js';
import type { StoreDirectory } from '../store-directory.js';
import { entryRecord, readEntries } from './log-entries.js';
import { headRecord, keptIndexOf, readHead } from './log-head.js';

/** Appends to segments once the store has format 2. Until then, as in a new store, entries go into LMDB. */
export class LmdbLogStore implements LogStore {
  private usesSegments = false;

  constructor(private readonly directory: StoreDirectory) {}

  async load(): Promise<DurableState> {
    const files = await this.directory.open();
    const { log, segments } = files;
    await claimStore(files, this.directory.options);
    this.usesSegments = allowsSegments(log);
    const { hardState, base, entries } = await log.exclusive(async () => ({
      ...(await segments.load((head) => readEntries(log, head), this.directory.options.logger)),
      base: readHead(log).base,
    }));
    return { hardState, base, entries, checkpoint: readCheckpoint(files).meta };
  }

  async persist(batch: PersistBatch): Promise<void> {
    const { log, segments } = this.directory.owned();
    if (batch.hardState === null && batch.truncateFrom === null && batch.entries.length === 0) return;
    await log.exclusive(() => (this.usesSegments ? segments.append(batch) : commitBatch(log, batch)));
  }

  async confirmClaim(): Promise<void> {
    this.directory.owned();
  }

  /** This one commit is the whole migration. The entries in LMDB stay there until they are compacted. */
  async requireClusterVersion(version: number): Promise<void> {
    const { log } = this.directory.owned();
    await raiseStoreFormat(log, version);
    this.usesSegments = allowsSegments(log);
  }

  close(): Promise<void> {
    return this.directory.close();
  }
}

function commitBatch(log: RecordFile, batch: PersistBatch): Promise<void> {
  const head = readHead(log);
  const lastIndex = keptIndexOf(batch, head, () => head.base) + batch.entries.length;
  const next = { ...head, hardState: batch.hardState ?? head.hardState, lastIndex };
  return log.commit([...batch.entries.map(entryRecord), headRecord(next)]);
}
