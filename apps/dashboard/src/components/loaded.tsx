import { Center, Loader, Text } from '@mantine/core';
import type { UseQueryResult } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { useCluster } from '../api/queries.js';
import { ApiError, hasCode } from '../api/request.js';
import { formatTime } from '../format.js';
import { Empty } from './panel.js';
import { Notice } from './tones.js';

type Props<Data> = { readonly query: UseQueryResult<Data>; readonly children: (data: Data) => ReactNode };

/** Shows a query's data. If a refresh fails, the data stays and is marked with its age. */
export function Loaded<Data>({ query, children }: Props<Data>): ReactNode {
  const { data, dataUpdatedAt, isPending } = query;
  // A query without data forgets its error at each poll, which would make the message flicker.
  const [error, setError] = useState(query.error);
  if (!isPending && error !== query.error) setError(query.error);
  if (data === undefined && error === null)
    return (
      <Center p="md">
        <Loader size="sm" role="status" aria-label="Loading" />
      </Center>
    );
  if (hasCode(error, 'PERMISSION_DENIED')) return <Empty title="Your roles do not allow this">{error.message}</Empty>;
  if (data === undefined) return <Failure error={error} />;
  return (
    <>
      {error !== null && (
        <Text size="xs" c="var(--warn)">
          As of {formatTime(dataUpdatedAt)}. {error.message}
        </Text>
      )}
      {children(data)}
    </>
  );
}

function Failure({ error }: { readonly error: Error | null }): ReactNode {
  const cluster = useCluster();
  // A read that waits for a leader times out, although the node is up.
  const needsLeader =
    cluster.isSuccess &&
    cluster.data.leaderId === null &&
    (!(error instanceof ApiError) || error.body.code === 'UNAVAILABLE');
  return (
    <Notice tone="bad" title="Could not load">
      {needsLeader ? 'This needs a leader. It loads as soon as the cluster has one.' : error?.message}
    </Notice>
  );
}
