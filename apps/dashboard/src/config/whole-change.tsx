// The other settings that a change wrote, such as the other files of a commit.
import type { ConfigNote } from '@latchkey/contracts';
import { Text } from '@mantine/core';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import type { ConfigSchemas } from '../../../server/src/api/responses/config.schemas.js';
import { request } from '../api/request.js';
import { Notice } from '../components/tones.js';
import { counted } from '../format.js';
import { namespaceOf, routeOf } from './settings-api.js';

const MAX_NAMED = 20;

export type Plan = ConfigSchemas['Diff'];

export const undoAll = (path: string, revision: number, options: object): Promise<Plan> =>
  request(`${routeOf(path)}/-/undo`, { method: 'POST', body: JSON.stringify({ ...options, revision, all: true }) });

export const useUndoAllPlan = (path: string, revision: number): UseQueryResult<Plan> =>
  useQuery({
    queryKey: ['undo', path, revision],
    queryFn: () => undoAll(path, revision, { dryRun: true }),
    staleTime: Infinity,
  });

export const commitNotes = (notes: readonly ConfigNote[] = []): readonly ConfigNote[] =>
  notes.filter(({ code }) => code === 'PART_OF_COMMIT' || code === 'HIDES_EDIT');

/** `staying` has the paths that the chosen undo leaves. `error` is why the node could not plan an undo of all. */
type Props = { readonly staying: readonly string[]; readonly error: Error | null };

export function RestOfChange({ staying, error }: Props): ReactNode {
  if (error !== null)
    return (
      <Notice tone="warn" title="Any other part of this change stays">
        <Text className="wrap">It cannot be undone as a whole: {error.message}</Text>
      </Notice>
    );
  const names = staying.length > MAX_NAMED ? [...new Set(staying.map(namespaceOf))] : staying;
  return (
    staying.length > 0 && (
      <Notice tone="warn" title={`This leaves ${counted(staying.length, 'other setting')} of the same change`}>
        <Text className="mono wrap">
          {names.slice(0, MAX_NAMED).join(', ')}
          {names.length > MAX_NAMED && ` and ${names.length - MAX_NAMED} more`}
        </Text>
        <Text>Services may get old and new values together.</Text>
      </Notice>
    )
  );
}
