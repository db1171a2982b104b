import type { QueueDetail, QueueEntrySummary, WireQueueSpace } from '@latchkey/contracts';
import { Button, Drawer, Stack, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { formatDuration } from '@latchkey/text';
import { useLive } from '../api/queries.js';
import { request } from '../api/request.js';
import { ConfirmDialog, useFocusRestore } from '../components/confirm-dialog.js';
import { DataTable } from '../components/data-table.js';
import { Loaded } from '../components/loaded.js';
import { NameLink } from '../components/name-link.js';
import { Panel } from '../components/panel.js';
import { formatCount } from '../format.js';
import { ProblemNotice } from '../problems/problems-panel.js';
import { FreshnessNotice } from '../shell/freshness.js';
import { navigate } from '../shell/route.js';
import { Owner } from './owner.js';
import { Timeline } from './timeline.js';
import { WORDING } from './wording.js';

const ONCE = 'once/';

export function QueueDrawer({ space, name }: { readonly space: WireQueueSpace; readonly name: string }): ReactNode {
  const query = useLive<QueueDetail>('browse/queue', { space, name });
  const [target, setTarget] = useState<QueueEntrySummary | null>(null);
  useFocusRestore();
  return (
    <Drawer
      opened
      position="right"
      size={860}
      title={name}
      closeOnEscape={target === null}
      onClose={() => navigate(space)}
    >
      <Stack>
        <FreshnessNotice />
        <ProblemNotice kind={space === 'locks' ? 'lock' : 'election'} name={name} />
        {space === 'locks' && name.startsWith(ONCE) && <ProblemNotice kind="once" name={name.slice(ONCE.length)} />}
        <Loaded query={query}>
          {(queue) => (
            <>
              <Holders space={space} queue={queue} onRelease={setTarget} />
              <Waiters space={space} queue={queue} />
              <Timeline space={space} queue={queue} />
            </>
          )}
        </Loaded>
      </Stack>
      {target !== null && (
        <ConfirmDialog
          title={`Force release of ${name}?`}
          confirmLabel="Force release"
          onClose={() => setTarget(null)}
          action={() => request(`${space}/-`, { method: 'DELETE', query: { name }, ifMatch: target.fencingToken })}
        >
          <Owner {...target} />
          <Text c="dimmed">
            This removes the holder with fencing token {target.fencingToken}, and the next in the queue takes over. The
            holder's process may still be working; only resources that check fencing tokens will refuse it.
          </Text>
        </ConfirmDialog>
      )}
    </Drawer>
  );
}

type PartProps = { readonly space: WireQueueSpace; readonly queue: QueueDetail };

const keyOf = ({ lease, fencingToken }: QueueEntrySummary): string => `${lease} ${fencingToken}`;

const truncation = (shown: number, total: number): ReactNode =>
  shown < total && (
    <Text size="xs" c="dimmed">
      First {shown} of {formatCount(total)}
    </Text>
  );

function Holders({
  space,
  queue,
  onRelease,
}: PartProps & { readonly onRelease: (holder: QueueEntrySummary) => void }): ReactNode {
  const words = WORDING[space];
  const release = (holder: QueueEntrySummary): ReactNode => (
    <Button size="xs" color="red" onClick={() => onRelease(holder)}>
      Force release
    </Button>
  );
  return (
    <Panel title={words.holders} actions={truncation(queue.holders.length, queue.holderCount)}>
      {queue.holderCount === 0 ? (
        <Text c="dimmed">{words.free}</Text>
      ) : (
        <DataTable
          label={words.holders}
          rows={queue.holders}
          keyOf={keyOf}
          columns={{
            [words.holder]: (holder: QueueEntrySummary) => <Owner {...holder} />,
            Session: ({ lease }) => <NameLink page="sessions" name={lease} />,
            [words.heldFor]: ({ elapsedMs }: QueueEntrySummary) => formatDuration(elapsedMs),
            'Fencing token': ({ fencingToken }) => fencingToken,
            ...(queue.canRelease ? { Action: release } : {}),
          }}
        />
      )}
    </Panel>
  );
}

function Waiters({ space, queue }: PartProps): ReactNode {
  return (
    <Panel title="Queue" actions={truncation(queue.waiters.length, queue.waiterCount)}>
      {queue.waiterCount === 0 ? (
        <Text c="dimmed">No client is waiting.</Text>
      ) : (
        <DataTable
          label="Queue"
          rows={queue.waiters}
          keyOf={keyOf}
          columns={{
            Position: (_waiter, index) => index + 1,
            [WORDING[space].waiter]: (waiter: QueueEntrySummary) => <Owner {...waiter} />,
            Session: ({ lease }) => <NameLink page="sessions" name={lease} />,
            'Waiting for': ({ elapsedMs }) => formatDuration(elapsedMs),
          }}
        />
      )}
      <Counting space={space} />
    </Panel>
  );
}

export function Counting({ space }: Pick<PartProps, 'space'>): ReactNode {
  return (
    <Text size="xs" c="dimmed">
      {WORDING[space].counting}
    </Text>
  );
}
