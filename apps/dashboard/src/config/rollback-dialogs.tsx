import { Checkbox, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { hasCode, request } from '../api/request.js';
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
import { Notes, Warnings } from './warnings.js';
import { commitNotes, RestOfChange, undoAll, useUndoAllPlan, type Plan } from './whole-change.js';

type Scope = 'setting' | 'change' | 'namespace';
type DialogProps = { readonly path: string; readonly onClose: () => void };
/** An undefined `target` deletes the setting. */
export type Restoration = { readonly current: Version | undefined; readonly target: Version | undefined };

/** If the node refuses to leave a part of a change, a second confirmation says that this is meant. */
function usePartial(label: string): { partial: boolean; label: string; guard: (error: unknown) => never } {
  const [partial, setPartial] = useState(false);
  const guard = (error: unknown): never => {
    if (!hasCode(error, 'REVISION_MISMATCH') || error.body.details?.['reason'] !== 'partial') throw error;
    setPartial(true);
    throw new Error(`${error.message.replace(/\. (To|If) .*/, '')}.`);
  };
  return { partial, label: partial ? `${label} only this part` : label, guard };
}

/** Takes back the change at `revision`: of one setting, of all that it wrote, or with all later changes of its namespace. */
export function UndoDialog({ path, revision, onClose }: DialogProps & { readonly revision: number }): ReactNode {
  const [scope, setScope] = useState<Scope>('setting');
  const note = useNote(`undo revision ${revision}`);
  const { partial, label: confirmLabel, guard } = usePartial('Undo');
  const history = useHistory(path, revision);
  const [current, target] = history.data?.versions.toReversed() ?? [];
  const isKnown = target !== undefined || current?.version === 1;
  const rollBack = (dryRun: boolean): Promise<Plan> =>
    request(`${routeOf(path)}/rollback`, {
      method: 'POST',
      body: JSON.stringify({ ...note, revision: revision - 1, dryRun, partial: dryRun || partial }),
    });
  const plan = useQuery({
    queryKey: ['rollback', path, revision],
    queryFn: () => rollBack(true),
    enabled: scope === 'namespace',
    staleTime: Infinity,
  });
  const all = useUndoAllPlan(path, revision);
  const others = all.data?.changes.map(({ key }) => key).filter((key) => key !== path) ?? [];
  const staying = others.filter((key) => scope === 'setting' || namespaceOf(key) !== namespaceOf(path));
  const shown = plan.data?.changes;
  const showSaved = useShowSaved();
  const undo = async (): Promise<Written> => {
    if (scope === 'setting') return restoreSetting({ path, current, note }, target, partial);
    if (scope === 'change') return undoAll(path, revision, { author: note.author });
    // A namespace rollback takes no precondition, so the plan is compared once more.
    const { data } = await plan.refetch({ throwOnError: true });
    if (JSON.stringify(data?.changes) === JSON.stringify(shown)) return rollBack(false);
    throw new Error('The namespace has changed, so nothing was done. Review the updated list and confirm again.');
  };
  const isReady = !all.isPending && { setting: isKnown, change: true, namespace: shown !== undefined }[scope];
  const choice = (own: Scope, label: string): ReactNode => (
    <Checkbox
      className="wrap"
      label={label}
      checked={scope === own}
      onChange={({ target: box }) => setScope(box.checked ? own : 'setting')}
    />
  );
  return (
    <ConfirmDialog
      title={`Undo the change of ${path}?`}
      confirmLabel={scope === 'change' ? 'Undo' : confirmLabel}
      action={isReady ? async () => showSaved({ ...(await undo().catch(guard)), namespace: namespaceOf(path) }) : null}
      onClose={onClose}
    >
      {choice('namespace', `Roll back all of ${namespaceOf(path)} to before this change`)}
      {others.length > 0 && choice('change', `Undo all ${others.length + 1} settings of this change`)}
      {scope !== 'change' && <RestOfChange staying={staying} error={all.error} />}
      <Warnings warnings={commitNotes(all.data?.notes)} />
      {scope !== 'setting' && <Loaded query={scope === 'change' ? all : plan}>{plannedChanges}</Loaded>}
      {scope === 'setting' && (
        <Loaded query={history}>
          {() =>
            isKnown ? <Preview {...{ path, current, target }} /> : <Text>The previous version is no longer kept.</Text>
          }
        </Loaded>
      )}
    </ConfirmDialog>
  );
}

const plannedChanges = ({ changes, warnings = [], notes = [] }: Plan): ReactNode => (
  <>
    <Warnings warnings={warnings} />
    <Notes notes={notes.filter((note) => !commitNotes(notes).includes(note))} />
    <Text>{counted(changes.length, 'setting')} will change, in one revision.</Text>
    <Differences changes={changes} />
  </>
);

export function RestoreDialog({ path, current, target, onClose }: DialogProps & Restoration): ReactNode {
  const note = useNote(`roll back to revision ${target?.revision}`);
  const { partial, label, guard } = usePartial('Roll back');
  const showSaved = useShowSaved();
  return (
    <ConfirmDialog
      title={`Roll back ${path}?`}
      confirmLabel={label}
      action={async () =>
        showSaved({
          ...(await restoreSetting({ path, current, note }, target, partial).catch(guard)),
          namespace: namespaceOf(path),
        })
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
