import type { RolloutSummary } from '@latchkey/contracts';
import { Stack, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { Paged } from '../components/listing.js';
import { Loaded } from '../components/loaded.js';
import { Diff } from '../config/diff.js';
import { textOf } from '../config/settings-api.js';
import { MASK } from '../namespace/edit.js';
import { useCandidate } from './rollouts-api.js';

const PAGE_SIZE = 5;

type Change = {
  readonly key: string;
  readonly before?: unknown;
  readonly after?: unknown;
  readonly secret?: boolean | undefined;
};

/** What a running roll-out would change. */
export function CandidateDiff({ rollout }: { readonly rollout: RolloutSummary }): ReactNode {
  return (
    <Loaded query={useCandidate(rollout)}>
      {(candidate) =>
        candidate && (
          <Paged<Change>
            items={[...candidate.changes, ...candidate.omittedKeys.map((key) => ({ key }))]}
            size={PAGE_SIZE}
          >
            {(page) => page.map((change) => <KeyDiff key={change.key} change={change} />)}
          </Paged>
        )
      }
    </Loaded>
  );
}

function KeyDiff({ change }: { readonly change: Change }): ReactNode {
  const { key, before, after, secret = false } = change;
  const shown = (value: unknown, mask: string): string => (secret && value === MASK ? mask : textOf({ value }));
  return (
    <Stack gap={4}>
      <Text className="mono wrap">{key}</Text>
      {'type' in change ? (
        <Diff label={`Change of ${key}`} before={shown(before, MASK)} after={shown(after, `${MASK} (new secret)`)} />
      ) : (
        <Text c="dimmed">Not shown, because the values of this roll-out are too large.</Text>
      )}
    </Stack>
  );
}
