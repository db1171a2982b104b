import { useEffect, type ReactNode } from 'react';
import { LIVE, queryClient } from '../api/queries.js';
import { useRollouts } from '../rollouts/rollouts-api.js';
import { dropEdits, useUnsavedDrafts, type Draft } from './drafts.js';

/** A draft stays during its roll-out, so that an abort loses nothing. This ends it at the promotion, whichever page is open. */
export function SentDrafts(): ReactNode {
  return useUnsavedDrafts()
    .filter(([, { edits }]) => [...edits.values()].some(({ rolloutId }) => rolloutId !== undefined))
    .map(([namespace, draft]) => <SentDraft key={namespace} namespace={namespace} draft={draft} />);
}

function SentDraft({ namespace, draft }: { readonly namespace: string; readonly draft: Draft }): ReactNode {
  const rollouts = useRollouts(namespace).data?.rollouts;
  useEffect(() => {
    const promoted = new Set<number | undefined>(
      rollouts?.filter(({ phase }) => phase === 'promoted').map(({ id }) => id),
    );
    const saved = [...draft.edits.values()].filter(({ rolloutId }) => promoted.has(rolloutId)).map(({ key }) => key);
    if (saved.length === 0) return;
    dropEdits(namespace, saved);
    void queryClient.invalidateQueries({ queryKey: [LIVE] });
  }, [namespace, draft, rollouts]);
  return null;
}
