import { Box, Button, Modal, Stack, TextInput } from '@mantine/core';
import { Plus } from 'lucide-react';
import { useState, type ReactNode, type SyntheticEvent } from 'react';
import { useAuth } from '../api/queries.js';
import { useFocusRestore } from '../components/confirm-dialog.js';
import { Panel } from '../components/panel.js';
import { SearchBox } from '../components/search-box.js';
import { navigate, useRoute } from '../shell/route.js';
import { RecentChanges } from './recent-changes.js';
import { SettingTree } from './setting-tree.js';
import { SettingView } from './setting-view.js';

export function ConfigPage(): ReactNode {
  const { name: path } = useRoute();
  const [search, setSearch] = useState('');
  const [isAdding, setAdding] = useState(false);
  const { admin = true, grants = [] } = useAuth().data ?? {};
  const canAdd = admin || grants.some((grant) => grant.permission === 'write' && grant.resource === 'config');
  return (
    <div className="split">
      <Panel
        title="Settings"
        actions={
          canAdd && (
            <Button size="compact-sm" variant="default" leftSection={<Plus />} onClick={() => setAdding(true)}>
              New
            </Button>
          )
        }
      >
        <SearchBox label="Search settings" onSearch={setSearch} />
        <Box className="scroll" mah="72vh">
          <SettingTree folder="" search={search} />
        </Box>
      </Panel>
      {path === '' ? <RecentChanges search={search} /> : <SettingView key={path} path={path} />}
      {isAdding && (
        <NewSettingDialog folder={path.slice(0, path.lastIndexOf('/') + 1)} onClose={() => setAdding(false)} />
      )}
    </div>
  );
}

function NewSettingDialog({ folder, onClose }: { readonly folder: string; readonly onClose: () => void }): ReactNode {
  const [path, setPath] = useState(folder);
  useFocusRestore();
  const submit = (event: SyntheticEvent): void => {
    event.preventDefault();
    navigate('config', path.trim());
    onClose();
  };
  return (
    <Modal opened title="New setting" onClose={onClose}>
      <Stack component="form" onSubmit={submit}>
        <TextInput
          label="Path"
          description="A namespace, a slash and a key"
          placeholder="payments/limits/max"
          data-autofocus
          value={path}
          onChange={(event) => setPath(event.target.value)}
        />
        <Button type="submit" disabled={!/^[^/]+\/.*[^/]$/.test(path.trim())}>
          Continue
        </Button>
      </Stack>
    </Modal>
  );
}
