import type { SettingTreeEntry } from '@latchkey/contracts';
import { Anchor, NavLink, Text } from '@mantine/core';
import { Braces, ChevronDown, ChevronRight } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { Listing } from '../components/listing.js';
import { formatCount } from '../format.js';
import { hrefOf, useRoute } from '../shell/route.js';

/** Only open folders are fetched, a page at a time. */
export function SettingTree({ folder, search }: { readonly folder: string; readonly search: string }): ReactNode {
  return (
    <Listing<SettingTreeEntry>
      path="settings"
      folder={folder}
      search={search}
      empty={
        <Text c="dimmed" ta="center" py="sm">
          No settings
        </Text>
      }
    >
      {(entries) => (
        <ul className="tree">
          {entries.map((entry) => (
            <li key={entry.path}>
              <Entry {...entry} label={entry.path.slice(folder.length)} />
            </li>
          ))}
        </ul>
      )}
    </Listing>
  );
}

function Entry({ path, count, label }: SettingTreeEntry & { readonly label: string }): ReactNode {
  const { name: selected } = useRoute();
  const [choice, setChoice] = useState<boolean | null>(null);
  const isOpen = choice ?? selected.startsWith(path);
  if (count === null)
    return (
      <NavLink
        className="wrap"
        href={hrefOf('config', path)}
        label={label || '(empty name)'}
        leftSection={<Braces opacity={0.5} />}
        aria-current={path === selected ? 'true' : undefined}
      />
    );
  return (
    <>
      <NavLink
        component="button"
        className="wrap"
        label={label.slice(0, -1) || '/'}
        aria-expanded={isOpen}
        leftSection={isOpen ? <ChevronDown /> : <ChevronRight />}
        rightSection={
          <Text span size="xs" c="dimmed" className="nowrap">
            {formatCount(count)}
          </Text>
        }
        onClick={() => setChoice(!isOpen)}
      />
      {isOpen && path === label && (
        <Anchor size="xs" display="block" ml="2.25rem" py={2} href={hrefOf('workbench', path.slice(0, -1))}>
          Open in the workbench
        </Anchor>
      )}
      {isOpen && <SettingTree folder={path} search="" />}
    </>
  );
}
