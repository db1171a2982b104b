import * as fc from 'fast-check';
import type { Command, Operation, TransactionOperation } from '../commands.js';
import { revision } from '../ids.js';
import { prefixRange } from '../mvcc/key-range.js';
import { bytes, del, delPrefix, enter, evict, grant, lease, leave, put, readPrefix, revoke, txn } from './commands.js';

/** Few keys and leases, so that generated commands often conflict. */
export const KEYS = ['a', 'a/1', 'a/2', 'b', 'locks/x/1', 'locks/x/2', 'locks/y/1', `locks/x/${lease(1)}`];
export const LEASES = [1, 2, 3];
export const LOCKS = ['x', 'y'];

/** Long enough to be evicted from memory once it is superseded. */
const LONG_CONTENT = 'long'.repeat(20);

const keys = fc.constantFrom(...KEYS);
const leases = fc.constantFrom(...LEASES);
const locks = fc.constantFrom(...LOCKS);
const contents = fc.constantFrom('', '1', 'two', LONG_CONTENT);

const puts = fc
  .tuple(keys, contents, fc.option(leases, { nil: null }))
  .map(([key, value, number]) =>
    put(key, value, { leaseId: number === null ? null : lease(number), wantPrevious: true }),
  );
const deletes = fc.oneof(
  keys.map((key) => del(key)),
  fc.constantFrom('a', 'a/', 'locks/x/').map(delPrefix),
);
const comparisons = fc
  .tuple(keys, fc.constantFrom('equal' as const, 'greater' as const), fc.nat(2))
  .map(([key, result, operand]): TransactionOperation['comparisons'][number] => ({
    range: prefixRange(key),
    result,
    target: 'version',
    operand,
  }));
const flatOperations = fc.array(
  fc.oneof(
    puts,
    deletes,
    keys.map((key) => readPrefix(key)),
  ),
  { maxLength: 3 },
);
const flatTransactions = fc.tuple(fc.array(comparisons, { maxLength: 2 }), flatOperations, flatOperations);
const operations = fc.oneof(
  puts,
  deletes,
  flatTransactions.map((parts): Operation => txn(...parts)),
);
const transactions = fc
  .tuple(fc.array(comparisons, { maxLength: 2 }), fc.array(operations, { maxLength: 3 }), flatOperations)
  .map((parts) => txn(...parts));

const leaseCommands = fc.oneof(
  leases.map((number) => grant(number)),
  leases.map(revoke),
);
const queueCommands = fc.oneof(
  fc.tuple(locks, leases, fc.boolean()).map(([name, number, wait]) => enter(name, number, { wait })),
  fc.tuple(locks, leases, fc.boolean()).map(([name, number, onlyIfWaiting]) => leave(name, number, onlyIfWaiting)),
  locks.map(evict),
);
const laterLeaseCommands = fc.oneof(
  leases.map((number): Command => ({ type: 'leaseRenew', leaseId: lease(number) })),
  fc.tuple(leases, fc.nat(12_000)).map(([number, remainingTtlMs]): Command => ({
    type: 'leaseCheckpoint',
    leaseId: lease(number),
    remainingTtlMs,
    lessorTerm: 1,
  })),
  leases.map((number): Command => ({ type: 'leaseExpire', leaseId: lease(number), lessorTerm: 1 })),
);

/**
 * These and the next generators go beyond `NaiveStore`: guards, `keepValue`, `keepLease`, all comparisons and partial
 * reads.
 */
const guardedPuts = fc
  .record({
    key: keys,
    value: contents,
    number: fc.option(leases, { nil: null }),
    options: fc.record(
      { expected: fc.constantFrom(0, 5), wantPrevious: fc.boolean(), keepValue: fc.boolean(), keepLease: fc.boolean() },
      { requiredKeys: [] },
    ),
  })
  .map(({ key, value, number, options }) =>
    put(key, value, { leaseId: number === null ? null : lease(number), ...options }),
  );
const anyComparison = fc
  .record({
    range: fc.constantFrom(...KEYS, '', 'locks/').map(prefixRange),
    result: fc.constantFrom('equal' as const, 'notEqual' as const, 'greater' as const, 'less' as const),
    compared: fc.oneof(
      fc.record({
        target: fc.constantFrom('version' as const, 'createRevision' as const, 'modRevision' as const),
        operand: fc.nat(30),
      }),
      fc.record({ target: fc.constant('value' as const), operand: contents.map(bytes) }),
      fc.record({ target: fc.constant('lease' as const), operand: fc.option(leases.map(lease), { nil: null }) }),
    ),
  })
  .map(({ compared, ...rest }): TransactionOperation['comparisons'][number] => ({ ...rest, ...compared }));
const partialReads = fc
  .tuple(fc.constantFrom('', 'a', 'bulk/', 'locks/'), fc.nat(3), fc.boolean())
  .map(([prefix, limit, keysOnly]): Operation => ({ ...readPrefix(prefix, limit), keysOnly }));
const guardedDeletes = keys.map((key) => del(key, { expected: 5, wantPrevious: true }));
const guardedOperations = fc.array(fc.oneof(guardedPuts, deletes, guardedDeletes, partialReads), { maxLength: 4 });
const guardedTransactions = fc
  .tuple(fc.array(anyComparison, { maxLength: 2 }), guardedOperations, guardedOperations, guardedOperations)
  .map(([comparisons, success, nested, failure]) => txn(comparisons, [...success, txn([], nested)], failure));
const electionCommands = queueCommands.map((command): Command =>
  'space' in command ? { ...command, space: 'elections' } : command,
);
const compactions = fc.nat(40).map((at): Command => ({ type: 'compact', revision: revision(at) }));

const withLeases = (commands: fc.Arbitrary<Command>, maxLength: number): fc.Arbitrary<Command[]> =>
  fc.array(commands, { maxLength, size: 'max' }).map((rest) => [...LEASES.map((number) => grant(number)), ...rest]);

/** Sequences of puts, deletions, transactions, lease commands and compactions. Some will be refused, on purpose. */
export const keyHistories = withLeases(
  fc.oneof({ weight: 5, arbitrary: puts }, { weight: 2, arbitrary: deletes }, transactions, leaseCommands, {
    weight: 2,
    arbitrary: compactions,
  }),
  40,
);

/** Sequences that take locks both with queue commands and by writing queue keys directly, as etcd clients do. */
export const lockHistories = withLeases(
  fc.oneof(
    { weight: 4, arbitrary: queueCommands },
    { weight: 2, arbitrary: puts },
    deletes,
    transactions,
    guardedPuts,
    guardedTransactions,
    leaseCommands,
  ),
  60,
);

/** Any command of the base cluster version, weighted so that each type occurs often. */
export const anyCommand: fc.Arbitrary<Command> = fc.oneof(
  { weight: 4, arbitrary: puts },
  { weight: 3, arbitrary: queueCommands },
  { weight: 2, arbitrary: deletes },
  transactions,
  guardedPuts,
  guardedDeletes,
  guardedTransactions,
  leaseCommands,
  laterLeaseCommands,
  electionCommands,
  compactions,
);
