import type { RolloutPlan } from '@latchkey/contracts';
import { request } from '../api/request.js';
import { namespaceRoute } from '../config/settings-api.js';
import { navigate } from '../shell/route.js';
import { discardDraft, updateDraft } from './drafts.js';
import { changesBody, type Edit } from './edit.js';
import type { Workspace } from './workspace.js';

/** @returns the revision that saved the edits, or null if a roll-out has started */
export async function sendDraft(
  { namespace, settings, rollouts }: Workspace,
  edits: readonly Edit[],
  note: object,
  rollout: RolloutPlan | undefined,
): Promise<number | null> {
  const route = `${namespaceRoute(namespace)}/-`;
  const options = { method: 'POST', body: changesBody(edits, { ...note, rollout }) } as const;
  // Both refetches keep the page from showing the old state for a moment.
  if (rollout === undefined) {
    const { revision } = await request<{ revision: number }>(`${route}/changes`, options);
    await settings.refetch();
    discardDraft(namespace);
    return revision;
  }
  const { id } = await request<{ id: number }>(`${route}/rollouts`, options);
  updateDraft(namespace, () => ({
    rolloutId: id,
    edits: new Map(edits.map((edit) => [edit.key, { ...edit, rolloutId: id }])),
  }));
  await rollouts.refetch();
  navigate('workbench', namespace, { tab: 'rollouts' });
  return null;
}
