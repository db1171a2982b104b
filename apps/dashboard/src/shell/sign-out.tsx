import { Button, Text } from '@mantine/core';
import { useState, type ReactNode } from 'react';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { discardAllDrafts, useUnsavedDrafts } from '../namespace/drafts.js';
import { switchToken } from './sign-in.js';

async function signOut(): Promise<void> {
  discardAllDrafts();
  switchToken(null);
}

export function SignOut(): ReactNode {
  const namespaces = useUnsavedDrafts().map(([namespace]) => namespace);
  const [isAsking, setAsking] = useState(false);
  return (
    <>
      <Button variant="default" size="xs" onClick={() => (namespaces.length > 0 ? setAsking(true) : void signOut())}>
        Sign out
      </Button>
      {isAsking && (
        <ConfirmDialog
          title="Sign out?"
          confirmLabel="Discard and sign out"
          action={signOut}
          onClose={() => setAsking(false)}
        >
          <Text className="wrap">You lose your drafts of {namespaces.join(', ')}.</Text>
        </ConfirmDialog>
      )}
    </>
  );
}
