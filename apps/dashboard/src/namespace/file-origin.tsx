import type { BrowsePage, SyncedKey } from '@latchkey/contracts';
import { Text } from '@mantine/core';
import { useMemo, type ReactNode } from 'react';
import { pollMsOfList, useLive } from '../api/queries.js';
import { Tag } from '../components/tones.js';

type Props = { readonly origin: SyncedKey | undefined };

/** The keys under `prefix` that come from a file. */
export function useOrigins(namespace: string, prefix: string, enabled: boolean): ReadonlyMap<string, SyncedKey> {
  const { data } = useLive<BrowsePage<SyncedKey>>(
    'browse/synced',
    { namespace, prefix },
    { enabled, pollMs: (page) => pollMsOfList(page?.items) },
  );
  return useMemo(() => new Map(data?.items.map((item) => [item.key, item])), [data]);
}

export function OriginTag({ origin }: Props): ReactNode {
  if (origin === undefined) return null;
  const { state, fileName } = origin;
  return state === 'synced' ? <Tag tone="plain">{fileName}</Tag> : <Tag tone="warn">{state} by hand</Tag>;
}

export function OriginNote({ origin, isDrafted }: Props & { readonly isDrafted: boolean }): ReactNode {
  if (origin === undefined) return null;
  const { fileName, filePreview } = origin;
  return (
    <>
      {filePreview !== null && (
        <Text size="xs" c="dimmed" className="wrap" lineClamp={3}>
          {fileName} has <span className="mono">{filePreview}</span>
        </Text>
      )}
      {isDrafted && (
        <Text size="xs" fw={600} c="var(--warn)" className="wrap">
          This edit stays until {fileName} changes this key.
        </Text>
      )}
    </>
  );
}
