import type { WireRange, WireRecord } from '@latchkey/contracts';
import { rangeOfWire, wireRecord } from '@latchkey/node-service';
import { eachInSteps, eventLoopScheduler, type Steps } from '@latchkey/scheduler';
import { isCold, isSecretValue, pastValueBytes, type KeyRecord, type StateReader } from '@latchkey/state-machine';
import type { Json } from '../../api/responses/api-schemas.js';
import { LazyList } from '../../json/json-chunks.js';
import { configEntry } from './values/config-key.js';
import { revealRecords, type Executor } from './values/reveal.js';

export type CurrentRecords = {
  readonly revision: number;
  readonly records: readonly KeyRecord[];
  /** The total size of their keys and values. */
  readonly byteCount: number;
};

/** Everything in a range, as of the revision at which this begins. */
export function* currentRecords(reader: StateReader, wireRange: WireRange): Steps<CurrentRecords> {
  const range = rangeOfWire(wireRange);
  for (;;) {
    const { revision } = reader;
    const found = yield* reader.rangeSteps({ range, limit: 0, revision, keysOnly: false });
    if ('code' in found) continue;
    const records: KeyRecord[] = [];
    let byteCount = 0;
    yield* eachInSteps(found.records, (record) => {
      byteCount += record.key.length + pastValueBytes(record);
      if (!isCold(record)) records.push(record);
    });
    // Otherwise a value was replaced meanwhile and has already left memory, and a newer revision is cheaper to read.
    if (records.length === found.records.length) return { revision, records, byteCount };
  }
}

export type RevealedRecords = ReadonlyMap<KeyRecord, WireRecord | undefined>;

/** The secrets among `records`, decrypted. @throws WireError */
export async function revealStored(requests: Executor, records: readonly KeyRecord[]): Promise<RevealedRecords> {
  const secrets: KeyRecord[] = [];
  const stored: WireRecord[] = [];
  await eventLoopScheduler.share(
    eachInSteps(records, (record) => {
      if (!isSecretValue(record.value)) return;
      secrets.push(record);
      stored.push(wireRecord(record));
    }),
  );
  const shown = await revealRecords(requests, stored);
  const revealed = new Map<KeyRecord, WireRecord | undefined>();
  await eventLoopScheduler.share(
    eachInSteps(secrets.entries(), ([index, record]) => revealed.set(record, shown[index])),
  );
  return revealed;
}

/** The entries of a reset event. */
export const storedEntries = (
  records: readonly KeyRecord[],
  prefix: string,
  revealed?: RevealedRecords,
): LazyList<KeyRecord, Json<'SettingEntry'>> =>
  new LazyList(records, (record) => configEntry(revealed?.get(record) ?? wireRecord(record), prefix));
