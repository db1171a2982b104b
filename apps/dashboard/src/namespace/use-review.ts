import { useMemo, useState } from 'react';
import { hasCode } from '../api/request.js';
import { changesOf, dropEdits } from './drafts.js';
import {
  changesBody,
  changesNothing,
  editProblem,
  isOutdated,
  rebased,
  typeChangesOf,
  type Edit,
  type Stored,
} from './edit.js';
import { fetchStored, lookUp } from './namespace-api.js';
import { refusalsOf } from './refusals.js';
import type { Workspace } from './workspace.js';

/** The draft, and what stands in the way of sending it. */
export type Review = {
  /** Those that need attention come first. */
  readonly edits: readonly Edit[];
  /** Changes whenever the request would. */
  readonly subject: string;
  readonly conflicts: ReadonlyMap<Edit, Stored>;
  readonly retypedCount: number;
  readonly isBlocked: boolean;
  /** Runs a request with the edits, and attributes its refusal to their keys. */
  readonly send: <Result>(request: (edits: readonly Edit[]) => Promise<Result>) => Promise<Result>;
};

export function useReview(workspace: Workspace, onRefusals: (refusals: Workspace['refusals']) => void): Review {
  const { namespace, draft, refusals } = workspace;
  const settings = workspace.settings.data;
  // Conflicts that the node reported, of keys that the listing may not cover.
  const [fetched, setFetched] = useState<ReadonlyMap<string, Stored>>(new Map());
  const { changes, subject, invalid, retyped } = useMemo(() => {
    const all = changesOf({ edits: draft.edits });
    return {
      changes: all,
      subject: changesBody(all, {}),
      invalid: new Set(all.filter((edit) => editProblem(edit) !== null)),
      retyped: new Set(all.filter((edit) => typeChangesOf(edit).length > 0)),
    };
  }, [draft.edits]);
  const conflicts = useMemo(() => {
    const found = new Map<Edit, Stored>();
    for (const edit of changes) {
      const [listed, single] = [settings && lookUp(settings, edit.key), fetched.get(edit.key)];
      const current = (single?.asOf ?? 0) > (listed?.asOf ?? 0) ? single : listed;
      if (isOutdated(edit, current)) found.set(edit, current);
    }
    return found;
  }, [changes, settings, fetched]);
  const rank = (edit: Edit): number =>
    invalid.has(edit) || conflicts.has(edit) || refusals.has(edit) ? 0 : retyped.has(edit) ? 1 : 2;
  const send = async <Result>(
    request: (edits: readonly Edit[]) => Promise<Result>,
    edits = changes,
  ): Promise<Result> => {
    onRefusals(new Map());
    try {
      return await request(edits);
    } catch (error) {
      if (error instanceof Error) onRefusals(refusalsOf(error, edits));
      const key = hasCode(error, 'REVISION_MISMATCH') ? error.body.details['key'] : null;
      if (typeof key === 'string') {
        const current = await fetchStored(namespace, key);
        setFetched((known) => new Map(known).set(key, current));
        // An edit whose value another client has just stored needs no choice.
        const rest = edits.filter((edit) => edit.key !== key || !changesNothing(rebased(edit, current)));
        if (rest.length < edits.length) {
          dropEdits(namespace, [key]);
          if (rest.length > 0) return send(request, rest);
        }
      }
      throw error;
    }
  };
  return {
    edits: changes.toSorted((a, b) => rank(a) - rank(b)),
    subject,
    conflicts,
    retypedCount: retyped.size,
    isBlocked: changes.length === 0 || invalid.size > 0 || conflicts.size > 0,
    send,
  };
}
