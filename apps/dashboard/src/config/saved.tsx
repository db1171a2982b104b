import type { ReaderStatus } from '@latchkey/contracts';
import { Anchor, Stack, Text } from '@mantine/core';
import { createContext, useContext, useState, type ReactNode } from 'react';
import { Notice, type Tone } from '../components/tones.js';
import { counted } from '../format.js';
import { instanceCountOf, useReaders } from '../rollouts/rollouts-api.js';
import { hrefOf } from '../shell/route.js';
import type { Written } from './settings-api.js';
import { Notes, WarningList } from './warnings.js';
import { commitNotes } from './whole-change.js';

/** The result of a write. */
export type Saved = Written & {
  readonly namespace: string;
  /** It has only started this roll-out, whose panel shows the warnings. */
  readonly rolloutId?: number | undefined;
};

const LastSaved = createContext<readonly [Saved | null, (saved: Saved | null) => void]>([null, () => undefined]);

/** Keeps the result of the last write, which outlives the dialog that made it. */
export function SavedProvider({ children }: { readonly children: ReactNode }): ReactNode {
  return <LastSaved value={useState<Saved | null>(null)}>{children}</LastSaved>;
}

export const useSaved = (): Saved | null => useContext(LastSaved)[0];
export const useShowSaved = (): ((saved: Saved | null) => void) => useContext(LastSaved)[1];

export function SavedNotice(): ReactNode {
  const [saved, show] = useContext(LastSaved);
  return (
    saved && saved.rolloutId === undefined && <Outcome key={saved.revision} saved={saved} onClose={() => show(null)} />
  );
}

type Props = { readonly saved: Saved; readonly caveat?: string | false; readonly onClose?: () => void };

/** A stored revision, and what the instances made of it. It is green only once all of them have applied it. */
export function Outcome({ saved, caveat = false, onClose }: Props): ReactNode {
  const { namespace, revision } = saved;
  const warnings = [...(saved.warnings ?? []), ...commitNotes(saved.notes)];
  const { data, error, isLoading } = useReaders(namespace, revision);
  const [tone, text]: Uptake = error
    ? ['warn', `Whether the instances applied it is unknown: ${error.message}`]
    : data
      ? uptakeOf(data.instances, revision)
      : ['plain', isLoading ? 'Asking the instances…' : ''];
  const isRejected = tone === 'bad';
  return (
    <Notice
      tone={!isRejected && (caveat !== false || warnings.length > 0) ? 'warn' : tone}
      title={`Saved as revision ${revision}${isRejected ? ', but rejected' : warnings.length > 0 ? `, with ${counted(warnings.length, 'warning')}` : ''}`}
      onClose={onClose}
    >
      <Stack gap={6} className="scroll" mah="35vh" tabIndex={0}>
        {caveat && <Text>{caveat}</Text>}
        <Text>{text}</Text>
        {isRejected && (
          <Anchor href={hrefOf('config', namespace, { tab: 'instances' })} size="sm" mr="auto" underline="always">
            Show the instances
          </Anchor>
        )}
        <WarningList warnings={warnings} />
        <Notes notes={saved.notes?.filter((note) => !warnings.includes(note))} />
      </Stack>
    </Notice>
  );
}

type Uptake = readonly [Tone, string];

function uptakeOf(readers: readonly ReaderStatus[], revision: number): Uptake {
  if (readers.length === 0) return ['plain', 'No running instance reports that it reads these settings.'];
  const all = counted(instanceCountOf(readers), 'instance');
  const rejected = readers.filter(({ state }) => state === 'rejected');
  const behind = readers.filter(({ state }) => state === 'behind');
  if (rejected[0] !== undefined) {
    const { name, reason } = rejected[0];
    return ['bad', `${instanceCountOf(rejected)} of ${all} rejected it. ${name}: ${reason}`];
  }
  if (behind.length > 0) return ['accent', `Waiting for ${instanceCountOf(behind)} of ${all} to apply it.`];
  // An instance that rejected this revision also counts as current once it has accepted a later one.
  if (readers.some((reader) => (reader.writeRevision ?? reader.revision) > revision))
    return ['plain', 'Instances now run a later revision.'];
  return ['good', `Applied by ${all}.`];
}
