import type { CheckpointedStateMachine, StateRowChange } from '@latchkey/replica';

const ROW_BYTES = 256 * 1024;
/** The first byte of every row's key. No row of Latchkey's own state machine has a key that starts with it. */
const KEY_PREFIX = 0xfe;

/** A state machine that is small enough to be serialized whole at every checkpoint. */
export type SnapshotStateMachine<Outcome> = {
  /** Must be deterministic. It must return a refusal for a bad command: a throw stops every replica. */
  apply(command: Uint8Array): Outcome;
  snapshot(): Uint8Array;
  /** Replaces the state with one that `snapshot` returned, on this node or another. */
  restore(snapshot: Uint8Array): void;
};

/** Adapts `machine` to the port that `startReplica` takes, by storing its snapshot as numbered rows. */
export function fromSnapshots<Outcome>(machine: SnapshotStateMachine<Outcome>): CheckpointedStateMachine<Outcome> {
  let storedRowCount = 0;
  return {
    apply: ({ command }) => machine.apply(command),
    advance: () => undefined,
    changesSaved: () => undefined,
    takeChanges: () => {
      // Copied, because the rows are saved while later commands are applied.
      const bytes = new Uint8Array(machine.snapshot());
      const rowCount = Math.ceil(bytes.length / ROW_BYTES);
      const pages = Array.from({ length: Math.max(rowCount, storedRowCount) }, (_, row): StateRowChange[] => [
        { key: keyOf(row), value: row < rowCount ? bytes.subarray(row * ROW_BYTES, (row + 1) * ROW_BYTES) : null },
      ]);
      storedRowCount = rowCount;
      return pages;
    },
    beginRestore: () => {
      const parts: Uint8Array[] = [];
      return {
        add: (rows) => {
          for (const { key, value } of rows) {
            if (Buffer.compare(key, keyOf(parts.length)) !== 0)
              throw new Error('the checkpoint belongs to another state machine');
            parts.push(new Uint8Array(value));
          }
        },
        prepare: () => false,
        finish: () => {
          machine.restore(new Uint8Array(Buffer.concat(parts)));
          storedRowCount = parts.length;
        },
      };
    },
  };
}

function keyOf(row: number): Uint8Array {
  return Uint8Array.of(KEY_PREFIX, row >>> 24, row >>> 16, row >>> 8, row);
}
