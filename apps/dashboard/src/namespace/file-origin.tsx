import type { BrowsePage, SyncedKey } from '@latchkey/contracts';
import { Text } from '@mantine/core';
import { useMemo, type ReactNode } from 'react';
import { pollMsOfList, useLive } from '../api/queries.js';
import { Tag } from '../components/tones.js';
import { formatTime } from '../format.js';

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

/** Who changed or deleted the key, when and why. */
export function handEditText({ state, handEdit }: SyncedKey): string | null {
  if (handEdit === null) return null;
  const { author, comment, updatedAtMs } = handEdit;
  const verb = state === 'deleted' ? 'Deleted' : 'Edited';
  return `${verb}${author && ` by ${author}`} at ${formatTime(updatedAtMs)}${comment && `: ${comment}`}`;
}

export function FileValue({ origin: { fileName, filePreview } }: { readonly origin: SyncedKey }): ReactNode {
  if (filePreview === null) return null;
  return (
    <Text size="xs" c="dimmed" className="wrap" lineClamp={3}>
      {fileName} has <span className="mono">{filePreview}</span>
    </Text>
  );
}

type NoteProps = Props & { readonly isDrafted: boolean; readonly showsValue: boolean };

export function OriginNote({ origin, isDrafted, showsValue }: NoteProps): ReactNode {
  if (origin === undefined) return null;
  const { fileName, handEdit } = origin;
  return (
    <>
      {handEdit !== null && (
        <Text size="xs" c="dimmed" className="wrap" lineClamp={3}>
          {handEditText(origin)}
        </Text>
      )}
      {showsValue && <FileValue origin={origin} />}
      {isDrafted && (
        <Text size="xs" fw={600} c="var(--warn)" className="wrap">
          This edit stays until {fileName} changes this key.
        </Text>
      )}
    </>
  );
}
