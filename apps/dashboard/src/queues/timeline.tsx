import type { HoldSummary, QueueDetail, WireQueueSpace } from '@latchkey/contracts';
import { Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { DataTable } from '../components/data-table.js';
import { Pager } from '../components/listing.js';
import { Panel } from '../components/panel.js';
import { Tag, type Tone } from '../components/tones.js';
import { formatTime } from '../format.js';
import { Owner } from './owner.js';
import { WORDING } from './wording.js';

const PAGE_SIZE = 15;

type Hold = Omit<HoldSummary, 'endReason'> & { readonly endReason: HoldSummary['endReason'] | 'current' };

const TONES: Readonly<Record<Hold['endReason'], Tone>> = {
  current: 'good',
  released: 'accent',
  revoked: 'plain',
  expired: 'warn',
  forced: 'bad',
  maxHoldMs: 'bad',
};

/** The current and past holds, as bars on one time axis. */
export function Timeline({ space, queue }: { readonly space: WireQueueSpace; readonly queue: QueueDetail }): ReactNode {
  const [offset, setOffset] = useState(0);
  const current = queue.holders
    .filter(({ delayed }) => !delayed)
    .map((holder): Hold => ({
      ...holder,
      acquiredAtMs: queue.nowMs - holder.elapsedMs,
      endedAtMs: queue.nowMs,
      endReason: 'current',
    }));
  const all = [...current, ...queue.history];
  const holds = all.slice(offset, offset + PAGE_SIZE);
  const fromMs = Math.min(...holds.map(({ acquiredAtMs }) => acquiredAtMs));
  const spanMs = Math.max(1, ...holds.map(({ endedAtMs }) => endedAtMs - fromMs));
  const share = (ms: number): string => `${(100 * ms) / spanMs}%`;
  return (
    <Panel
      title="History"
      actions={
        space === 'elections' && (
          <Text size="xs" c="dimmed">
            Since this node started
          </Text>
        )
      }
    >
      {holds.length === 0 ? (
        <Text c="dimmed">Nothing is recorded.</Text>
      ) : (
        <DataTable
          label="History"
          rows={holds}
          keyOf={({ lease, fencingToken }) => `${lease} ${fencingToken}`}
          columns={{
            [WORDING[space].holder]: ({ owner, lease, instance, ttlMs }: Hold) => (
              <Owner {...{ owner, lease, instance }} {...(ttlMs !== undefined && { ttlMs })} />
            ),
            Token: ({ fencingToken }) => fencingToken,
            From: ({ acquiredAtMs }) => formatTime(acquiredAtMs),
            Timeline: ({ acquiredAtMs, endedAtMs, endReason }) => (
              <div className="track" data-tone={TONES[endReason]}>
                <div style={{ left: share(acquiredAtMs - fromMs), width: share(endedAtMs - acquiredAtMs) }} />
              </div>
            ),
            Duration: ({ acquiredAtMs, endedAtMs }) => formatDuration(endedAtMs - acquiredAtMs),
            Outcome: ({ endReason }) => <Tag tone={TONES[endReason]}>{endReason}</Tag>,
          }}
        />
      )}
      <Pager total={all.length} offset={offset} size={PAGE_SIZE} onChange={setOffset} />
    </Panel>
  );
}
