import type { AuthInfo } from '@latchkey/contracts';
import {
  ActionIcon,
  Burger,
  Group,
  NavLink,
  Stack,
  Text,
  Title,
  useComputedColorScheme,
  useMantineColorScheme,
} from '@mantine/core';
import { useDocumentTitle } from '@mantine/hooks';
import {
  Boxes,
  CalendarClock,
  Crown,
  Lock,
  Moon,
  Plug,
  ScrollText,
  Server,
  SlidersHorizontal,
  Sun,
} from 'lucide-react';
import { useLayoutEffect, useRef, useState, type ReactNode } from 'react';
import { storedToken } from '../api/request.js';
import { AuditPage } from '../audit/audit-page.js';
import { ClusterPage } from '../cluster/cluster-page.js';
import { ConfigPage } from '../config/config-page.js';
import { InstancesPage } from '../instances/instances-page.js';
import { JobsPage } from '../jobs/jobs-page.js';
import { QueuesPage } from '../queues/queues-page.js';
import { SessionsPage } from '../sessions/sessions-page.js';
import { restoreDrafts, useUnsavedDrafts } from '../namespace/drafts.js';
import { Brand } from './brand.js';
import { CliToken } from './cli-token.js';
import { FreshnessBadge, FreshnessNotice } from './freshness.js';
import { hrefOf, useRoute } from './route.js';
import { SignOut } from './sign-out.js';

const PAGES = [
  { id: 'cluster', title: 'Cluster', icon: <Server />, content: <ClusterPage /> },
  { id: 'locks', title: 'Locks', icon: <Lock />, content: <QueuesPage key="locks" space="locks" /> },
  { id: 'elections', title: 'Elections', icon: <Crown />, content: <QueuesPage key="elections" space="elections" /> },
  { id: 'jobs', title: 'Jobs', icon: <CalendarClock />, content: <JobsPage /> },
  { id: 'config', title: 'Configuration', icon: <SlidersHorizontal />, content: <ConfigPage /> },
  { id: 'instances', title: 'Instances', icon: <Boxes />, content: <InstancesPage /> },
  { id: 'sessions', title: 'Sessions', icon: <Plug />, content: <SessionsPage /> },
  { id: 'audit', title: 'Audit log', icon: <ScrollText />, content: <AuditPage /> },
] as const;

export function Layout({ auth }: { readonly auth: AuthInfo | undefined }): ReactNode {
  const route = useRoute();
  const token = storedToken();
  const heading = useRef<HTMLHeadingElement>(null);
  const [isMenuOpen, setMenuOpen] = useState(false);
  const page = PAGES.find(({ id }) => id === route.page) ?? PAGES[0];
  useDocumentTitle(`${page.title} · Latchkey`);
  const identity = auth && (auth.identity ?? '');
  useLayoutEffect(() => {
    if (identity !== undefined) restoreDrafts(identity);
  }, [identity]);
  return (
    <div className="shell">
      <aside className="sidebar" data-open={isMenuOpen || undefined}>
        <Group px="xs" justify="space-between">
          <Brand />
          <Burger
            size="sm"
            aria-label="Menu"
            aria-expanded={isMenuOpen}
            opened={isMenuOpen}
            onClick={() => setMenuOpen(!isMenuOpen)}
          />
        </Group>
        <nav aria-label="Pages">
          {PAGES.map(({ id, title, icon }) => (
            <NavLink
              key={id}
              href={hrefOf(id)}
              label={title}
              leftSection={icon}
              rightSection={id === 'config' && <DraftDot />}
              aria-current={id === page.id ? 'page' : undefined}
              onClick={() => {
                setMenuOpen(false);
                heading.current?.focus();
              }}
            />
          ))}
        </nav>
        <Stack gap="xs" px="xs" className="account">
          <Text size="xs" c="dimmed" className="wrap">
            {auth && (auth.enabled ? `Signed in as ${auth.identity}` : 'Authentication is off')}
          </Text>
          {token !== null && typeof auth?.expiresAtMs === 'number' && (
            <CliToken token={token} expiresAtMs={auth.expiresAtMs} />
          )}
          {token !== null && <SignOut />}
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

function DraftDot(): ReactNode {
  return (
    useUnsavedDrafts().length > 0 && (
      <span className="draft-dot" role="img" aria-label="with a draft" title="You have a draft" />
    )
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
