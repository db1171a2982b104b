import type { AuthInfo } from '@latchkey/contracts';
import {
  ActionIcon,
  Box,
  Button,
  Group,
  NavLink,
  Stack,
  Text,
  Title,
  useComputedColorScheme,
  useMantineColorScheme,
} from '@mantine/core';
import { useDocumentTitle } from '@mantine/hooks';
import { Crown, Lock, Moon, Plug, ScrollText, Server, SlidersHorizontal, Sun } from 'lucide-react';
import { useRef, type ReactNode } from 'react';
import { storedToken } from '../api/request.js';
import { AuditPage } from '../audit/audit-page.js';
import { ClusterPage } from '../cluster/cluster-page.js';
import { ConfigPage } from '../config/config-page.js';
import { QueuesPage } from '../queues/queues-page.js';
import { SessionsPage } from '../sessions/sessions-page.js';
import { Brand } from './brand.js';
import { FreshnessBadge, FreshnessNotice } from './freshness.js';
import { hrefOf, useRoute } from './route.js';
import { switchToken } from './sign-in.js';

const PAGES = [
  { id: 'cluster', title: 'Cluster', icon: <Server />, content: <ClusterPage /> },
  { id: 'locks', title: 'Locks', icon: <Lock />, content: <QueuesPage key="locks" space="locks" /> },
  { id: 'elections', title: 'Elections', icon: <Crown />, content: <QueuesPage key="elections" space="elections" /> },
  { id: 'config', title: 'Configuration', icon: <SlidersHorizontal />, content: <ConfigPage /> },
  { id: 'sessions', title: 'Sessions', icon: <Plug />, content: <SessionsPage /> },
  { id: 'audit', title: 'Audit log', icon: <ScrollText />, content: <AuditPage /> },
] as const;

export function Layout({ auth }: { readonly auth: AuthInfo | undefined }): ReactNode {
  const route = useRoute();
  const heading = useRef<HTMLHeadingElement>(null);
  const page = PAGES.find(({ id }) => id === route.page) ?? PAGES[0];
  useDocumentTitle(`${page.title} · Latchkey`);
  return (
    <div className="shell">
      <aside className="sidebar">
        <Box px="xs">
          <Brand />
        </Box>
        <nav aria-label="Pages">
          {PAGES.map(({ id, title, icon }) => (
            <NavLink
              key={id}
              href={hrefOf(id)}
              label={title}
              leftSection={icon}
              aria-current={id === page.id ? 'page' : undefined}
              onClick={() => heading.current?.focus()}
            />
          ))}
        </nav>
        <Stack gap="xs" px="xs" className="account">
          <Text size="xs" c="dimmed" className="wrap">
            {auth && (auth.enabled ? `Signed in as ${auth.identity}` : 'Authentication is off')}
          </Text>
          {storedToken() !== null && (
            <Button variant="default" size="xs" onClick={() => switchToken(null)}>
              Sign out
            </Button>
          )}
        </Stack>
      </aside>
      <Stack component="main" w="100%" maw={1500} mx="auto">
        <Group gap="sm">
          <Title order={1} size="h3" mr="auto" ref={heading} tabIndex={-1}>
            {page.title}
          </Title>
          <FreshnessBadge />
          <ThemeSwitch />
        </Group>
        <FreshnessNotice />
        {page.content}
      </Stack>
    </div>
  );
}

function ThemeSwitch(): ReactNode {
  // Suppressing transitions would add a style element.
  const { setColorScheme } = useMantineColorScheme({ keepTransitions: true });
  const other = useComputedColorScheme() === 'dark' ? 'light' : 'dark';
  return (
    <ActionIcon variant="default" aria-label={`Switch to the ${other} theme`} onClick={() => setColorScheme(other)}>
      {other === 'dark' ? <Moon /> : <Sun />}
    </ActionIcon>
  );
}
