import * as fc from 'fast-check';
import { describe, it, vi } from 'vitest';
import type * as Limits from './limits.js';
import type { ApplyResult } from './state-machine-api.js';
import type { StateChanges } from './rows/state-rows.js';
import { applyStep, workloads, type WorkloadStep } from './test-support/arbitrary-workload.js';
import { rawReadResults, everythingReadable } from './test-support/everything-readable.js';
import { expectSame, withPlainRecords } from './test-support/expect-same.js';
import { RowStore, rowsOf, withoutPositions } from './test-support/row-store.js';
import { TestMachine } from './test-support/test-machine.js';
import { warmed } from './test-support/warmed.js';

const SEED = 7_342;
const PROPERTY_RUNS = 120;
const ENTRIES = 80;
const MAX_EVENTS = 60;
const MAX_ENTRIES_AT_ONCE = 12;
/** Enough entries for the sweep to free all compacted versions in these tests. */
const ENTRIES_TO_SWEEP = 700;

/** Limits that a short workload reaches, so that outcomes and ended leases are evicted and lease ids are reused. */
vi.mock('./limits.js', async (original) => ({
  ...(await original<typeof Limits>()),
  MAX_ENDED_LEASES: 2,
  MAX_IDEMPOTENCY_KEYS: 2,
  MAX_IDEMPOTENCY_OUTCOME_BYTES: 600,
  MAX_SESSION_OUTCOMES: 4,
  MAX_SESSION_OUTCOME_BYTES: 800,
  MAX_ALL_SESSIONS_OUTCOME_BYTES: 250,
  FORGOTTEN_OUTCOME_BYTES: 100,
  MAX_READ_RECORDS: 60,
}));

type NodeEvent =
  | { readonly type: 'apply'; readonly entries: number }
  /** `take` only captures changes. `save` encodes and stores them, unless a crash comes first. */
  | { readonly type: 'take' | 'save' | 'crash' };

const nodeEvents = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: fc.record({ type: fc.constant('apply' as const), entries: fc.nat(MAX_ENTRIES_AT_ONCE) }) },
    { weight: 6, arbitrary: fc.record({ type: fc.constantFrom('take' as const, 'save' as const) }) },
    { weight: 1, arbitrary: fc.record({ type: fc.constant('crash' as const) }) },
  ),
  { maxLength: MAX_EVENTS, size: 'max' },
);

/** The log, and what each of its entries did on a machine that never stopped. */
class Log {
  readonly machine = new TestMachine();
  readonly results: (ApplyResult | null)[];

  constructor(readonly entries: readonly WorkloadStep[]) {
    this.results = entries.map((entry) => applyStep(this.machine, entry));
  }
}

/** A node that repeatedly restarts from its last checkpoint and replays the later entries. */
class CrashingNode {
  private machine: TestMachine;
  private readonly store = new RowStore();
  private savedIndex = 0;
  private pending: { readonly changes: StateChanges; readonly index: number } | null = null;

  constructor(
    private readonly log: Log,
    private readonly maxHotHistoryBytes: number,
  ) {
    this.machine = new TestMachine({ maxHotHistoryBytes });
  }

  handle(event: NodeEvent): void {
    switch (event.type) {
      case 'apply':
        return this.apply(event.entries);
      case 'take':
        // One checkpoint at a time.
        this.save();
        this.pending = { changes: this.machine.state.takeChanges(), index: this.machine.state.lastApplied };
        return;
      case 'save':
        return this.save();
      case 'crash':
        return this.restart();
    }
  }

  /** Checks the final state and rows against the reference. A missing or leftover row could break a later restart. */
  expectSameInTheEnd(): void {
    this.apply(Infinity);
    const { machine } = this.log;
    const { readable } = warmed(rawReadResults(this.machine.state), this.store);
    expectSame(withPlainRecords(readable), everythingReadable(machine.state));
    this.save();
    for (let entry = 0; entry < ENTRIES_TO_SWEEP; entry += 1) expectSame(this.machine.run(), machine.run());
    this.store.save(this.machine.state.takeChanges());
    const { compactRevision } = machine.state;
    expectSame(
      withoutPositions(this.store.rows, compactRevision),
      withoutPositions(rowsOf(machine.state), compactRevision),
    );
  }

  private apply(count: number): void {
    const { lastApplied } = this.machine.state;
    for (const [at, entry] of this.log.entries.slice(lastApplied, lastApplied + count).entries())
      expectSame(applyStep(this.machine, entry), this.log.results[lastApplied + at]);
  }

  private save(): void {
    if (this.pending === null) return;
    const { changes, index } = this.pending;
    this.store.save(changes);
    this.machine.state.changesSaved(index);
    this.savedIndex = index;
    this.pending = null;
  }

  private restart(): void {
    this.pending = null;
    this.machine = new TestMachine({ maxHotHistoryBytes: this.maxHotHistoryBytes });
    if (this.savedIndex > 0) this.store.restoreInto(this.machine.state, { index: this.savedIndex, term: 1 });
  }
}

describe('a node that crashes again and again, FAILURE-MODES 25', () => {
  it('gives the same result for every replayed entry, regardless of when checkpoints were taken and saved', async () => {
    await fc.assert(
      fc.property(workloads(ENTRIES), nodeEvents, fc.constantFrom(0, 500, Infinity), (steps, events, maxHotBytes) => {
        const log = new Log(steps.filter(({ type }) => type !== 'take'));
        const node = new CrashingNode(log, maxHotBytes);
        for (const event of events) node.handle(event);
        node.expectSameInTheEnd();
      }),
      { seed: SEED, numRuns: PROPERTY_RUNS },
    );
  });
});
