import type { RolloutSummary } from '@latchkey/contracts';
import { useEffect } from 'react';
import { dropEdits, putEdits } from './drafts.js';
import { changesNothing, isOutdated, rebased, type Edit, type Stored } from './edit.js';
import { lookUp } from './namespace-api.js';
import type { Workspace } from './workspace.js';

/** Settles the outdated edits that leave nothing to choose: their value is now stored, or this tab's own roll-out wrote the key. */
export function useCatchUp({ namespace, draft, settings: { data: settings }, rollouts }: Workspace): void {
  const own = rollouts.data?.rollouts.find(({ id }) => id === draft.rolloutId);
  useEffect(() => {
    const stored: string[] = [];
    const followers: Edit[] = [];
    for (const edit of draft.edits.values()) {
      const current = settings && lookUp(settings, edit.key);
      if (!isOutdated(edit, current)) continue;
      const next = rebased(edit, current);
      if (changesNothing(next)) stored.push(edit.key);
      else if (own && isWrittenBy(own, edit, current)) followers.push(next);
    }
    if (stored.length > 0) dropEdits(namespace, stored);
    if (followers.length > 0) putEdits(namespace, followers);
  }, [namespace, draft, settings, own]);
}

/** A deleted setting has no revision to compare. */
const isWrittenBy = ({ revision, keys }: RolloutSummary, { key, base }: Edit, current: Stored): boolean =>
  current.revision === 0 ? base.asOf < (revision ?? 0) && keys.includes(key) : current.revision === revision;
