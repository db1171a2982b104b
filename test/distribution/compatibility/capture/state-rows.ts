import type * as Machine from '@latchkey/state-machine';

/** A checkpoint and the entry after it, in hexadecimal. `stateHash` is that after the entry. */
export type StoredRows = {
  readonly rows: readonly (readonly [key: string, value: string])[];
  readonly index: number;
  readonly next: string;
  readonly stateHash: string;
};

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Rows of format 2, which a node writes only if a compaction overtakes its checkpoint. */
export function captureStateRows(library: typeof Machine): StoredRows {
  const { StateMachine, encodeCommandBatch, key, revision, CURRENT_BEHAVIOUR: version } = library;
  const machine = new StateMachine();
  const apply = (command: Machine.Command): string => {
    const batch = encodeCommandBatch({ origin: { type: 'none' }, commands: [command] }, version);
    machine.apply({ index: machine.lastApplied + 1, term: 1, proposedAtMs: 1, command: batch });
    machine.tidy();
    return hex(batch);
  };
  apply({ type: 'clusterUpdate', version, quotaBytes: 0 });
  const flags = { leaseId: null, expectedModRevision: null, wantPrevious: false, keepValue: false, keepLease: false };
  for (const byte of [1, 2, 3]) apply({ type: 'put', key: key('a'), value: Uint8Array.of(byte), ...flags });
  const [index, changes] = [machine.lastApplied, machine.takeChanges()];
  const next = apply({ type: 'compact', revision: revision(4) });
  const rows = [...changes]
    .flat()
    .flatMap((row) => (row.value === null ? [] : [[hex(row.key), hex(row.value)] as const]));
  return { rows: rows.toSorted(([a], [b]) => (a < b ? -1 : 1)), index, next, stateHash: machine.stateHash };
}
