import type { SecretNames } from '@latchkey/config/rules';
import { Button, Group, Stack } from '@mantine/core';
import type { ReactNode } from 'react';
import { Notice } from '../components/tones.js';
import { MaskedDiff } from './change-list.js';
import { dropEdits, putEdits } from './drafts.js';
import { rebased, shownText, type Edit, type Stored } from './edit.js';

type Props = {
  readonly namespace: string;
  readonly edit: Edit;
  readonly current: Stored;
  readonly secrets: SecretNames;
};

export function Conflict({ namespace, edit, current, secrets }: Props): ReactNode {
  const verb = current.revision === 0 ? 'deleted' : edit.base.revision === 0 ? 'created' : 'changed';
  return (
    <Notice tone="warn" title={`Another client ${verb} this setting since you edited it`}>
      <Stack gap="xs">
        <MaskedDiff
          name={edit.key}
          secrets={secrets}
          label={`Their change of ${edit.key}`}
          before={shownText(edit.base)}
          after={shownText(current)}
        />
        <Group gap="xs">
          <Button variant="default" size="xs" onClick={() => putEdits(namespace, [rebased(edit, current)])}>
            Keep my edit
          </Button>
          <Button variant="default" size="xs" onClick={() => dropEdits(namespace, [edit.key])}>
            Keep theirs
          </Button>
        </Group>
      </Stack>
    </Notice>
  );
}
