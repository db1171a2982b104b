import { Button, CopyButton, Group, Modal, Stack, Text, TextInput } from '@mantine/core';
import { useState, type ReactNode } from 'react';

export function CliToken({ token, expiresAtMs }: { readonly token: string; readonly expiresAtMs: number }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button variant="default" size="xs" onClick={() => setOpen(true)}>
        Token for the CLI
      </Button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title="Token for the CLI" size="lg">
        <Stack>
          <Text>
            Put it in <code>LATCHKEY_TOKEN</code>. It acts as you until {new Date(expiresAtMs).toLocaleString()}.
          </Text>
          <TextInput label="Token" readOnly value={token} onFocus={(event) => event.target.select()} />
          {/* A page without HTTPS has no clipboard. */}
          {isSecureContext && (
            <Group justify="flex-end">
              <CopyButton value={token}>
                {({ copied, copy }) => <Button onClick={copy}>{copied ? 'Copied' : 'Copy token for the CLI'}</Button>}
              </CopyButton>
            </Group>
          )}
        </Stack>
      </Modal>
    </>
  );
}
