import type { ClientRequest, WireOperation } from '@latchkey/contracts';
import { times, type LimitCase } from '../limit-case.js';
import { keyOf, putKeys } from '../sample-data.js';
import { expectCount, fillKeys, FRAME_REQUESTS, ONE_BYTE, QUOTA_KEYS, untilRemoved } from './write-data.js';

const ALL = { prefix: 'k/' };
const MAX_VALUE_BYTES = 512 * 1_024;
const MAX_READ_RECORDS = 10_000;
const BRANCH_OPERATIONS = 64;

const txn = (success: readonly WireOperation[]): ClientRequest & WireOperation & { op: 'txn' } => ({
  op: 'txn',
  compare: [],
  success,
  failure: [],
});

/** A transaction of about `count` operations, the nested transactions included. */
const nested = (count: number, operationOf: (index: number) => WireOperation): ReturnType<typeof txn> =>
  txn(
    times(Math.max(1, Math.floor(count / (BRANCH_OPERATIONS + 1))), (branch) =>
      txn(times(BRANCH_OPERATIONS, (index) => operationOf(branch * BRANCH_OPERATIONS + index))),
    ),
  );

export const KV_WRITE_CASES: readonly LimitCase[] = [
  {
    name: 'put-values',
    drives: ['put'],
    unit: 'values of 512 KiB, written twice',
    sizes: { tenfold: 10, limit: 500 },
    prepare:
      ({ caller }, size) =>
      async () => {
        await putKeys(caller, 'k/', size, MAX_VALUE_BYTES);
        await putKeys(caller, 'k/', size, MAX_VALUE_BYTES);
      },
  },
  {
    name: 'put-keys',
    drives: ['txn'],
    unit: 'keys',
    sizes: { tenfold: 10_000, limit: QUOTA_KEYS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      return () => fillKeys(wire, size);
    },
  },
  {
    name: 'delete-range',
    drives: ['delete'],
    unit: 'keys',
    sizes: { tenfold: 10_000, limit: QUOTA_KEYS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await fillKeys(wire, size);
      return () => untilRemoved(caller, wire.ask({ op: 'delete', range: ALL }));
    },
  },
  {
    name: 'delete-previous',
    drives: ['delete'],
    unit: 'keys returned, of 1,500 bytes',
    sizes: { tenfold: 1_000, limit: MAX_READ_RECORDS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await putKeys(caller, 'k/', size, 1_500);
      return async () => {
        const { previous } = await wire.ask({ op: 'delete', range: ALL, previous: true });
        expectCount('returned', previous?.length, size);
      };
    },
  },
  {
    name: 'txn-delete',
    drives: ['txn'],
    unit: 'keys, in 960 ranges',
    sizes: { tenfold: 10_000, limit: QUOTA_KEYS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await fillKeys(wire, size);
      const step = Math.ceil(size / 960);
      const deletion = (index: number): WireOperation => ({
        op: 'delete',
        range: { from: 'k/', to: keyOf('k/', (index + 1) * step) },
      });
      return () => untilRemoved(caller, wire.ask(nested(FRAME_REQUESTS, deletion)));
    },
  },
  {
    name: 'txn-puts',
    drives: ['txn'],
    unit: 'operations of 1,400 bytes',
    sizes: { tenfold: 100, limit: 1_024 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const value = Buffer.alloc(1_400, '1');
      return () => wire.ask(nested(size, (index) => ({ op: 'put', key: keyOf('k/', index), value })));
    },
  },
  {
    name: 'frame-of-comparisons',
    drives: ['txn'],
    unit: 'transactions that compare 10,000 keys',
    sizes: { tenfold: 10, limit: FRAME_REQUESTS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await fillKeys(wire, MAX_READ_RECORDS);
      const compare = [{ range: ALL, target: 'version', result: 'equal', operand: 1 }] as const;
      const request: ClientRequest = { ...txn([{ op: 'put', key: 'done', value: ONE_BYTE }]), compare };
      const isWritten = ({ keyCount }: { keyCount: number }): boolean => keyCount > MAX_READ_RECORDS;
      return () => untilRemoved(caller, Promise.all(wire.frame(times(size, () => request))), isWritten);
    },
  },
  {
    name: 'frame-of-deletes',
    drives: ['delete'],
    unit: 'deletions of 900 keys',
    sizes: { tenfold: 10, limit: FRAME_REQUESTS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await fillKeys(wire, size * 900);
      const deletion = (index: number): ClientRequest => ({
        op: 'delete',
        range: { from: 'k/', to: keyOf('k/', (index + 1) * 900) },
      });
      return () => untilRemoved(caller, Promise.all(wire.frame(times(size, deletion))));
    },
  },
  {
    name: 'frame-of-ranges',
    drives: ['txn'],
    unit: 'transactions that return 10,000 keys',
    sizes: { tenfold: 10, limit: FRAME_REQUESTS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await fillKeys(wire, MAX_READ_RECORDS);
      const request = txn([{ op: 'range', range: ALL, keysOnly: true }]);
      // A node closes the connection of a client with 32 MiB of unread responses.
      return () => Promise.allSettled(wire.frame(times(size, () => request)));
    },
  },
  {
    name: 'compact',
    drives: ['compact'],
    unit: 'revisions',
    sizes: { tenfold: 10_000, limit: 100_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const value = Buffer.alloc(1_000, '1');
      await wire.askMany(size, (index) => ({ op: 'put', key: keyOf('k/', index % 1_000), value }));
      const { revision } = await wire.ask({ op: 'status' });
      return () => wire.ask({ op: 'compact', revision });
    },
  },
];
