import type { RolloutPlan } from '@latchkey/contracts';
import { request } from '../api/request.js';
import type { Saved } from '../config/saved.js';
import { namespaceRoute, type Written } from '../config/settings-api.js';
import { navigate } from '../shell/route.js';
import { discardDraft, updateDraft } from './drafts.js';
import { changesBody, type Edit } from './edit.js';
import type { Workspace } from './workspace.js';

/** Saves the edits, or starts their roll-out. */
export async function sendDraft(
  { namespace, settings, rollouts }: Workspace,
  edits: readonly Edit[],
  note: object,
  rollout: RolloutPlan | undefined,
): Promise<Saved> {
  const route = `${namespaceRoute(namespace)}/-`;
  const options = { method: 'POST', body: changesBody(edits, { ...note, rollout }) } as const;
  // Both refetches keep the page from showing the old state for a moment.
  if (rollout === undefined) {
    const written = await request<Written>(`${route}/changes`, options);
    await settings.refetch();
    discardDraft(namespace);
    return { ...written, namespace };
  }
  const { id, ...started } = await request<Written & { id: number }>(`${route}/rollouts`, options);
  updateDraft(namespace, () => ({ rolloutId: id, sent: edits, edits: new Map() }));
  await rollouts.refetch();
  navigate('config', namespace, { tab: 'rollouts' });
  return { ...started, namespace, rolloutId: id };
}
