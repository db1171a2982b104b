// The program that Callgrind counts for a restart: it opens an embedded store, and restores the state from its checkpoint.
import { existsSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { SystemClock } from '@latchkey/node-service';
import { logIndex, nodeId, term } from '@latchkey/raft';
import { StateRestorer } from '@latchkey/replica';
import { key, revision, StateMachine, type Command } from '@latchkey/state-machine';
import { createLmdbStores } from '@latchkey/storage-lmdb';
import { KeySpace } from '../../comparison/bench-data.js';
import { countWindows } from './window.js';

const WARM_UP_KEYS = 5_000;
const WARM_UP_ROUNDS = 5;
/** The share of a million revisions that a node retains by default. */
const HISTORY_SHARE = 0.1;
const PUT = { leaseId: null, expectedModRevision: null, wantPrevious: false, keepValue: false, keepLease: false };
const ENTRY = { type: 'noop', index: logIndex(1), term: term(1), proposedAtMs: Date.UTC(2026, 0) } as const;

async function open(keyCount: number): Promise<ReturnType<typeof createLmdbStores>> {
  const stores = createLmdbStores({ directory: `store-${keyCount}`, nodeId: nodeId('n1'), clusterId: 'bench' });
  await stores.logStore.load();
  return stores;
}

async function fill(keyCount: number): Promise<void> {
  const keys = new KeySpace('bench', keyCount);
  const commands = Array.from({ length: keyCount }, (): Command => {
    const next = keys.next();
    return { ...PUT, type: 'put', key: key(next.key), value: next.value };
  });
  commands.push({ type: 'compact', revision: revision(Math.ceil(keyCount * (1 - HISTORY_SHARE))) });
  const machine = new StateMachine();
  machine.applyBatch({ origin: { type: 'none' }, commands }, ENTRY);
  const { logStore, checkpoints } = await open(keyCount);
  await logStore.persist({ hardState: null, truncateFrom: null, entries: [ENTRY] });
  const meta = { ...ENTRY, membership: { voters: [], votersOutgoing: [], learners: [] } };
  await checkpoints.save({ meta, changes: machine.takeChanges() });
  await logStore.close();
}

async function restart(keyCount: number): Promise<void> {
  const { logStore, checkpoints: store } = await open(keyCount);
  const stateMachine = new StateMachine();
  const checkpoints = { store, stateMachine, crc32, everyEntries: Infinity, everyBytes: Infinity };
  await new StateRestorer({ checkpoints, clock: new SystemClock(), onRestored: () => undefined }).restore(ENTRY.index);
  if (stateMachine.keyCount !== keyCount) throw new Error(`${stateMachine.keyCount} of ${keyCount} keys were restored`);
  await logStore.close();
}

const operations = Number(process.argv[2]);
// The run under Callgrind finds the stores of the run before it.
for (const keyCount of [WARM_UP_KEYS, operations]) if (!existsSync(`store-${keyCount}`)) await fill(keyCount);
for (let round = 0; round < WARM_UP_ROUNDS; round += 1) await restart(WARM_UP_KEYS);
await countWindows(
  [{ name: 'restart, per key', operations, prepare: () => restart(WARM_UP_KEYS), run: () => restart(operations) }],
  { isLong: true },
);
