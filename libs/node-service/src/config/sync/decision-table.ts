// What a sync does with a key in each situation. docs/reference/sync.md shows these rows in this order, and a test compares them.

type Outcome = 'none' | 'write' | 'adopt' | 'leave' | 'dropped' | 'kept' | 'extra' | 'conflict';

export type Decision = {
  readonly outcome: Outcome;
  /** The least that `--overwrite` must name to store the file's value instead. Absent where it has no effect. */
  readonly overwrite?: 'nothing' | 'folder' | 'key';
};

export const DECISIONS = {
  unchanged: { outcome: 'none' },
  changedInFile: { outcome: 'write' },

  changedByHand: { outcome: 'kept', overwrite: 'nothing' },
  changedByBoth: { outcome: 'conflict', overwrite: 'nothing' },
  differsWithoutBase: { outcome: 'conflict', overwrite: 'nothing' },
  fileAgrees: { outcome: 'adopt' },
  fileAgreesButForOrder: { outcome: 'write', overwrite: 'nothing' },
  fileAgreesWithObject: { outcome: 'write' },
  droppedByBoth: { outcome: 'dropped' },
  fieldOfDroppedFlag: { outcome: 'conflict', overwrite: 'nothing' },
  inNoFile: { outcome: 'extra', overwrite: 'key' },
  overlapsFile: { outcome: 'extra', overwrite: 'nothing' },

  secretNotInFile: { outcome: 'leave' },
  secretOverFile: { outcome: 'kept', overwrite: 'key' },
  secretChangedInFile: { outcome: 'conflict', overwrite: 'key' },

  ofOtherSource: { outcome: 'leave' },
  changedByOtherSource: { outcome: 'kept', overwrite: 'folder' },
  contradictsOtherSource: { outcome: 'conflict', overwrite: 'folder' },
} as const satisfies Record<string, Decision>;

export type Situation = keyof typeof DECISIONS;
