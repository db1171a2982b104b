import type { RolloutPlan } from '@latchkey/contracts';
import { Button, Checkbox, FileInput, Group, Loader, Modal, NativeSelect, Stack, Text, TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useState, type ReactNode } from 'react';
import { useAction } from '../api/use-action.js';
import { useFocusRestore } from '../components/confirm-dialog.js';
import { useShowSaved } from '../config/saved.js';
import { useNote } from '../config/settings-api.js';
import { Notes, Warnings } from '../config/warnings.js';
import { counted } from '../format.js';
import { navigate } from '../shell/route.js';
import { ChangeList, summaryOf, TypeConsent } from './change-list.js';
import { putEdits, updateDraft } from './drafts.js';
import { typeChangesOf } from './edit.js';
import { importDirectly, planImport, askAboutImport, type ImportOptions, type ImportPlan } from './import-plan.js';
import { PlanView, usePlan } from './plan-view.js';
import { namesOf, secretKeysOf } from './secret-copies.js';
import { SendButtons } from './send-buttons.js';
import { Refusal } from './violations.js';
import type { Workspace } from './workspace.js';

const FORMATS = [{ value: '', label: 'By file name' }, 'json', 'yaml', 'toml', 'env', 'properties', 'flagd'];
const NO_OPTIONS: ImportOptions = { format: '', documents: '', depth: '', prune: false, secret: false };
const DEBOUNCE_MS = 200;

type Props = { readonly workspace: Workspace; readonly onClose: () => void };

export function ImportDialog({ workspace, onClose }: Props): ReactNode {
  const { namespace } = workspace;
  // `choice` tells apart two choices of a file with the same name.
  const [{ file, choice }, setFile] = useState<{ file: File | null; choice: number }>({ file: null, choice: 0 });
  const [typed, setOptions] = useState(NO_OPTIONS);
  const [options] = useDebouncedValue(typed, DEBOUNCE_MS);
  useFocusRestore();
  const plan = useQuery({
    queryKey: ['import', namespace, choice, options],
    queryFn: async () => file && planImport(namespace, file, options),
    staleTime: Infinity,
    refetchOnWindowFocus: false,
  });
  const set = (changed: Partial<ImportOptions>): void => setOptions({ ...typed, ...changed });
  const text = (name: 'documents' | 'depth', label: string, placeholder: string): ReactNode => (
    <TextInput {...{ label, placeholder }} w="8rem" onChange={({ target }) => set({ [name]: target.value })} />
  );
  const isSettled = options === typed && !plan.isPending;
  return (
    <Modal opened title={`Import a file into ${namespace}`} size="xl" closeOnClickOutside={false} onClose={onClose}>
      <Stack>
        <Group gap="sm" align="start">
          <FileInput
            label="File"
            placeholder="JSON, YAML, TOML, .env or .properties"
            flex="1 1 16rem"
            miw={0}
            data-autofocus
            value={file}
            // Otherwise the browser would ignore a second choice of the same, corrected file.
            fileInputProps={{ onClick: ({ currentTarget }) => (currentTarget.value = '') }}
            onChange={(chosen) => setFile({ file: chosen, choice: choice + 1 })}
          />
          <NativeSelect label="Format" data={FORMATS} onChange={({ target }) => set({ format: target.value })} />
          {text('documents', 'YAML documents', '1,3')}
          {text('depth', 'Depth of keys', 'Any')}
        </Group>
        <Group>
          <Checkbox
            label="Delete the settings that the file lacks"
            onChange={({ target }) => set({ prune: target.checked })}
          />
          <Checkbox label="Store all values as secrets" onChange={({ target }) => set({ secret: target.checked })} />
        </Group>
        {file !== null && !isSettled && <Loader size="sm" mx="auto" role="status" aria-label="Loading" />}
        {isSettled && <Refusal title="The file cannot be imported" error={plan.error} />}
        {isSettled && plan.isSuccess && plan.data !== null && (
          <Preview
            workspace={workspace}
            plan={plan.data}
            comment={`import ${file?.name}`}
            onOutdated={() => void plan.refetch()}
            onClose={onClose}
          />
        )}
      </Stack>
    </Modal>
  );
}

type PreviewProps = Props & { readonly plan: ImportPlan; readonly comment: string; readonly onOutdated: () => void };

function Preview({ workspace, plan, comment, onOutdated, onClose }: PreviewProps): ReactNode {
  const { namespace, draft } = workspace;
  const { edits, warnings } = plan;
  const [hasConsent, setConsent] = useState(false);
  const note = useNote(comment);
  const showSaved = useShowSaved();
  const direct = useAction({
    mutationFn: (rollout: RolloutPlan | undefined) => importDirectly(namespace, plan, { ...note, rollout }),
    onSuccess: ({ rolloutId, revision, warningDetails, notes }) => {
      showSaved({ namespace, revision, rolloutId, warnings: warningDetails, notes });
      if (rolloutId !== undefined) navigate('config', namespace, { tab: 'rollouts' });
      onClose();
    },
    onError: onOutdated,
  });
  const hasSecrets = edits.some(({ secret, input }) => secret && input !== null);
  // Only an import with secrets is checked here, because it is saved directly. Any other goes into the draft, which the
  // review checks.
  const verdicts = usePlan(edits, (timeoutMs) => askAboutImport(namespace, plan, timeoutMs), hasSecrets);
  const retypedCount = hasSecrets ? edits.filter((edit) => typeChangesOf(edit).length > 0).length : 0;
  const replacedCount = edits.filter(({ key }) => draft.edits.has(key)).length;
  const addToDraft = (): void => {
    putEdits(namespace, edits);
    updateDraft(namespace, (old) => ({ comment: old.comment || comment }));
    onClose();
  };
  return (
    <>
      {verdicts.data === undefined && <Warnings warnings={warnings} />}
      <Notes notes={plan.notes} />
      <Text c="dimmed">{edits.length === 0 ? 'The file changes nothing.' : `${summaryOf(edits)}.`}</Text>
      {!hasSecrets && warnings.some(({ code }) => code === 'ROLLOUT_RUNNING') && (
        <Text>
          Only changed keys enter the draft, so the roll-out of any other key goes on. To stop it, abort it on the
          Roll-outs tab.
        </Text>
      )}
      {hasSecrets && <PlanView query={verdicts} />}
      <ChangeList edits={edits} secrets={namesOf(workspace.secretKeys, secretKeysOf(draft.edits.values()))} />
      <Stack gap="sm" className="dialog-footer">
        <Refusal title="The import failed" error={direct.error} />
        <TypeConsent count={retypedCount} checked={hasConsent} onChange={setConsent} />
        {hasSecrets ? (
          <>
            <Text c="dimmed">
              The file sets secrets, which the node does not send back, so it cannot become a draft.
            </Text>
            <SendButtons
              workspace={workspace}
              isRejected={verdicts.data?.accepted === false}
              isBlocked={retypedCount > 0 && !hasConsent}
              isPending={direct.isPending}
              onSend={direct.mutate}
              onPlanChange={direct.reset}
            />
          </>
        ) : (
          <Group gap="sm" justify="end">
            {replacedCount > 0 && <Text c="dimmed">This replaces {counted(replacedCount, 'edit')} of your draft.</Text>}
            <Button disabled={edits.length === 0} onClick={addToDraft}>
              Add to draft
            </Button>
          </Group>
        )}
      </Stack>
    </>
  );
}
