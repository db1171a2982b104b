import { Checkbox } from '@mantine/core';
import type { ReactNode } from 'react';
import { Differences } from '../config/differences.js';
import { putEdits } from './drafts.js';
import type { Edit } from './edit.js';
import type { ConfigPlan } from './plan-view.js';
import type { Workspace } from './workspace.js';

type Props = { readonly workspace: Workspace; readonly edit: Edit; readonly plan: ConfigPlan | undefined };

/** Appears for an edit that keys below it would hide. Once chosen, it shows what the plan deletes. */
export function ReplaceOffer({ workspace: { namespace, settings, draft }, edit, plan }: Props): ReactNode {
  const { key, replace = false } = edit;
  const isBelow = (other: string): boolean => other.startsWith(`${key}/`) && !draft.edits.has(other);
  const isHidden = plan?.warnings.some(({ code, keys }) => code === 'SHADOWED' && keys.includes(key)) === true;
  // The same code warns of a later layer, which replacing would not cure. A partial listing cannot tell.
  const { entries, more = true, prefix = '' } = settings.data ?? {};
  if (!replace && !(isHidden && (more || prefix !== '' || [...(entries?.keys() ?? [])].some(isBelow)))) return null;
  return (
    <>
      <Checkbox
        mt={4}
        className="wrap"
        label={`Replace the keys below ${key}`}
        description="They override this value. Replacing deletes them in the same revision."
        checked={replace}
        onChange={({ target }) => putEdits(namespace, [{ ...edit, replace: target.checked }])}
      />
      <Differences changes={plan?.changes.filter((change) => isBelow(change.key)) ?? []} />
    </>
  );
}
