import type { ProcessStatus, StandbyStatus } from '@latchkey/contracts';
import type { ReactNode } from 'react';
import { DataTable } from '../components/data-table.js';
import { Panel } from '../components/panel.js';
import { Notice, Tag } from '../components/tones.js';
import { formatBytes, formatCount } from '../format.js';

export function Processes({ processes }: StandbyStatus): ReactNode {
  return (
    <Panel title="Processes">
      <DataTable
        label="Processes"
        rows={processes}
        // Some platforms give all containers the same host name.
        keyOf={(process) => processes.indexOf(process)}
        columns={{
          Process: ({ name }) => <b className="wrap">{name}</b>,
          Role: ({ role }) => <Tag tone={role === 'active' ? 'accent' : 'plain'}>{role}</Tag>,
          Health: (process) => <Health {...process} />,
          Version: ({ version }) => version,
          Address: ({ addresses }) => <span className="mono wrap">{addresses.join(', ')}</span>,
        }}
      />
    </Panel>
  );
}

function Health({ role, problem, stopping, reachesActive }: ProcessStatus): ReactNode {
  if (stopping) return <Tag tone="plain">stopping</Tag>;
  if (problem !== null)
    return (
      <>
        <Tag tone="bad">unavailable</Tag> <span className="wrap">It {problem}.</span>
      </>
    );
  if (reachesActive) return <Tag tone="good">{role === 'active' ? 'serving' : 'can take over'}</Tag>;
  return (
    <>
      <Tag tone="warn">not ready</Tag>{' '}
      <span className="wrap">It can take over, but cannot reach the active process.</span>
    </>
  );
}

export function TakeoverNotice({
  takeoverSize: { ratio, versionCount, byteCount, roundTripMs },
}: StandbyStatus): ReactNode {
  return (
    ratio > 1 && (
      <Notice tone="warn" title="A takeover makes calls wait over 2.5 s">
        It loads {formatCount(versionCount)} versions of keys and {formatBytes(byteCount)} at {roundTripMs} ms for each
        round trip. Run closer to the database, delete keys, lower LATCHKEY_HISTORY_REVISIONS, give the clients a longer
        timeout, or grow to three nodes.
      </Notice>
    )
  );
}
