import type { MemberHealth } from '@latchkey/contracts';
import { Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { ownMember, useCluster } from '../api/queries.js';
import { Notice, Tag } from '../components/tones.js';
import { formatCount, formatTime } from '../format.js';

/** A healthy follower under load is a few entries behind. */
export const MAX_HEALTHY_LAG_ENTRIES = 1_000;

type Problem = { readonly tone: 'warn' | 'bad'; readonly title: string; readonly text: string };

const stale = (text: string): Problem => ({ tone: 'warn', title: 'Stale data', text });

function useProblem(): Problem | null {
  const { data, error, dataUpdatedAt } = useCluster();
  if (data === undefined) return null;
  if (error !== null) return stale(`Last updated at ${formatTime(dataUpdatedAt)}; retrying. ${error.message}`);
  const { nodeId, leaderId, members } = data;
  const own = ownMember(data);
  if (leaderId === null && own?.report?.status.standby !== undefined) {
    const text =
      'This process cannot use the database, and shows its last known state. Changes fail until a process can.';
    return { tone: 'bad', title: 'No database', text };
  }
  if (leaderId === null) {
    const reachable = members.filter((member) => member.reachable).length;
    const text = `${nodeId} reaches ${reachable} of ${members.length} members and shows its last known state. Changes fail until a majority elects a leader.`;
    return { tone: 'bad', title: 'No leader', text };
  }
  if (typeof own?.report?.notReady === 'string') return stale(`${nodeId} is not ready: ${own.report.notReady}.`);
  const lag = own?.lagEntries ?? 0;
  if (lag > MAX_HEALTHY_LAG_ENTRIES) return stale(`${nodeId} is ${formatCount(lag)} log entries behind the leader.`);
  return troubleOf(members);
}

/** The data is fresh, but the cluster may not survive another failure. */
function troubleOf(members: readonly MemberHealth[]): Problem | null {
  const causes = members.flatMap(({ id, reachable, report }) => {
    if (!reachable) return `${id} is unreachable.`;
    return typeof report?.notReady === 'string' ? `${id} is not ready: ${report.notReady}.` : [];
  });
  if (causes.length === 0) return null;
  const text = `${causes.join(' ')} The cluster works for as long as a majority of its voters does.`;
  return { tone: 'bad', title: 'Degraded', text };
}

export function FreshnessBadge(): ReactNode {
  const { data } = useCluster();
  const problem = useProblem();
  if (data === undefined) return null;
  return (
    <>
      <Text c="dimmed" size="xs">
        Served by {data.nodeId}
      </Text>
      <Tag tone={problem?.tone ?? 'good'}>{problem?.title ?? 'Live'}</Tag>
    </>
  );
}

export function FreshnessNotice(): ReactNode {
  const problem = useProblem();
  return (
    problem !== null && (
      <Notice tone={problem.tone} title={problem.title}>
        {problem.text}
      </Notice>
    )
  );
}
