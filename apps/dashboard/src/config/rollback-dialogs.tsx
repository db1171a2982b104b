import { Checkbox, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import type * as z from 'zod';
import type { Diff as DiffResponse } from '../../../server/src/config/config.schemas.js';
import { request } from '../api/request.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Loaded } from '../components/loaded.js';
import { counted } from '../format.js';
import { AbortWarning } from '../rollouts/running-notice.js';
import { Diff } from './diff.js';
import { Differences } from './differences.js';
import { useShowSaved } from './saved.js';
import {
  namespaceOf,
  restoreSetting,
  routeOf,
  textOf,
  useHistory,
  useNote,
  type Version,
  type Written,
} from './settings-api.js';
import { Warnings } from './warnings.js';

type Plan = z.output<typeof DiffResponse>;
type DialogProps = { readonly path: string; readonly onClose: () => void };
/** An undefined `target` deletes the setting. */
export type Restoration = { readonly current: Version | undefined; readonly target: Version | undefined };

/** Takes back the change at `revision`: of one setting, or with all later changes of its namespace. */
export function UndoDialog({ path, revision, onClose }: DialogProps & { readonly revision: number }): ReactNode {
  const [isWhole, setWhole] = useState(false);
  const note = useNote(`undo revision ${revision}`);
  const history = useHistory(path, revision);
  const [current, target] = history.data?.versions.toReversed() ?? [];
  const isKnown = target !== undefined || current?.version === 1;
  const rollBack = (dryRun: boolean): Promise<Plan> =>
    request(`${routeOf(path)}/rollback`, {
      method: 'POST',
      body: JSON.stringify({ ...note, revision: revision - 1, dryRun }),
    });
  const plan = useQuery({
    queryKey: ['rollback', path, revision],
    queryFn: () => rollBack(true),
    enabled: isWhole,
    staleTime: Infinity,
  });
  const shown = plan.data?.changes;
  const showSaved = useShowSaved();
  const undo = async (): Promise<Written> => {
    if (!isWhole) return restoreSetting({ path, current, note }, target);
    // A namespace rollback takes no precondition, so the plan is compared once more.
    const { data } = await plan.refetch({ throwOnError: true });
    if (JSON.stringify(data?.changes) === JSON.stringify(shown)) return rollBack(false);
    throw new Error('The namespace has changed, so nothing was done. Review the updated list and confirm again.');
  };
  return (
    <ConfirmDialog
      title={`Undo the change of ${path}?`}
      confirmLabel="Undo"
      action={
        (isWhole ? shown !== undefined : isKnown)
          ? async () => showSaved({ ...(await undo()), namespace: namespaceOf(path) })
          : null
      }
      onClose={onClose}
    >
      <Checkbox
        className="wrap"
        label={`Roll back all of ${namespaceOf(path)} to before this change`}
        checked={isWhole}
        onChange={(event) => setWhole(event.target.checked)}
      />
      {isWhole && (
        <Loaded query={plan}>
          {({ changes, warnings = [] }) => (
            <>
              <Warnings warnings={warnings} />
              <Text>{counted(changes.length, 'setting')} will change, in one revision.</Text>
              <Differences changes={changes} />
            </>
          )}
        </Loaded>
      )}
      {!isWhole && (
        <Loaded query={history}>
          {() =>
            isKnown ? <Preview {...{ path, current, target }} /> : <Text>The previous version is no longer kept.</Text>
          }
        </Loaded>
      )}
    </ConfirmDialog>
  );
}

export function RestoreDialog({ path, current, target, onClose }: DialogProps & Restoration): ReactNode {
  const note = useNote(`roll back to revision ${target?.revision}`);
  const showSaved = useShowSaved();
  return (
    <ConfirmDialog
      title={`Roll back ${path}?`}
      confirmLabel="Roll back"
      action={async () =>
        showSaved({ ...(await restoreSetting({ path, current, note }, target)), namespace: namespaceOf(path) })
      }
      onClose={onClose}
    >
      <Preview {...{ path, current, target }} />
    </ConfirmDialog>
  );
}

function Preview({ path, current, target }: Restoration & { readonly path: string }): ReactNode {
  return (
    <>
      <AbortWarning path={path} />
      <Text>
        {target?.type === 'set'
          ? `The setting returns to its value of revision ${target.revision}.`
          : 'The setting will be deleted.'}{' '}
        Its history is kept.
      </Text>
      <Diff label="Planned change" before={textOf(current)} after={textOf(target)} />
    </>
  );
}
