import type { LockHold } from '@latchkey/sdk';
import { formatDuration } from '@latchkey/text';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import { formatTable } from '../../output/table.js';
import { timedText } from './timed-text.js';

export function historyTable(holds: readonly LockHold[], nowMs: number): string {
  return formatTable<LockHold>(
    [
      { heading: 'ACQUIRED', cell: ({ acquiredAtMs }) => new Date(acquiredAtMs).toISOString() },
      {
        heading: 'FOR',
        cell: ({ acquiredAtMs, endedAtMs }) => formatDuration(Math.max(0, (endedAtMs ?? nowMs) - acquiredAtMs)),
        align: 'right',
      },
      { heading: 'END', cell: (hold) => (hold.endReason ?? 'still held') + timedText(hold) },
      { heading: 'MODE', cell: ({ mode, weight }) => (weight === undefined ? mode : `weight ${weight}`) },
      { heading: 'TOKEN', cell: ({ fencingToken }) => String(fencingToken), align: 'right' },
      { heading: 'LEASE', cell: ({ holdId, lease }) => holdId ?? lease },
      { heading: 'OWNER', cell: ({ owner }) => (owner === null ? '-' : JSON.stringify(owner)) },
      INSTANCE_COLUMN,
    ],
    holds,
  );
}
