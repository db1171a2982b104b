import { Code, Group, Paper, Stack, Text, Title } from '@mantine/core';
import type { ReactNode } from 'react';

type PanelProps = { readonly title: string; readonly actions?: ReactNode; readonly children: ReactNode };

export function Panel({ title, actions, children }: PanelProps): ReactNode {
  return (
    <Paper component="section" aria-label={title} tabIndex={-1} withBorder p="md">
      <Stack gap="sm">
        <Group gap="xs">
          <Title order={2} size="h5" fw={600} mr="auto" className="wrap">
            {title}
          </Title>
          {actions}
        </Group>
        {children}
      </Stack>
    </Paper>
  );
}

type EmptyProps = { readonly title: string; readonly command?: string; readonly children?: ReactNode };

export function Empty({ title, command, children }: EmptyProps): ReactNode {
  return (
    <Stack align="center" ta="center" gap={6} py={48}>
      <Text fw={600} size="md">
        {title}
      </Text>
      {children !== undefined && <Text c="dimmed">{children}</Text>}
      {command !== undefined && (
        <Code mt="xs" px="sm" py={6}>
          {command}
        </Code>
      )}
    </Stack>
  );
}
