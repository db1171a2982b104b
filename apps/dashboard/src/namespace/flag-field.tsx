import { Anchor, Group, NativeSelect, Stack, Switch, Text } from '@mantine/core';
import type { ReactNode } from 'react';
import { withField, type Flag } from './flag.js';
import type { Input } from './typed-input.js';

const MAX_OPTION_CHARACTERS = 40;

/** The keys below an object. */
export type Overrides = {
  /** The object with their values. */
  readonly json: string;
  readonly has: (field: string) => boolean;
  readonly set: (field: string, value: string | undefined) => void;
};

type Props = {
  readonly overrides: Overrides | undefined;
  readonly label: string;
  readonly flag: Flag;
  readonly text: string;
  readonly problem: string | null;
  readonly onChange: (input: Input) => void;
};

export function FlagField({ label, flag, text, overrides, problem, onChange }: Props): ReactNode {
  const { state, variants, defaultVariant = null, targeting } = flag;
  const set = (name: keyof Flag, value: string | undefined): void =>
    overrides?.has(name) ? overrides.set(name, value) : onChange({ type: 'flag', text: withField(text, name, value) });
  const isEnabled = state === 'ENABLED';
  const isTargeted = Object.keys(targeting ?? {}).length > 0;
  // Options are JSON, so that no variant's name can stand for "none".
  const options = [...new Set([...Object.keys(variants), defaultVariant, null])].map((name) => ({
    value: JSON.stringify(name),
    label: name === null ? 'No default variant' : `Default: ${name} (${previewOf(variants, name)})`,
  }));
  return (
    <Stack gap={2} role="group" aria-label={label}>
      <Group gap="sm">
        <Switch
          aria-label="Enabled"
          label={isEnabled ? 'Enabled' : 'Disabled'}
          w="6.75rem"
          checked={isEnabled}
          onChange={({ target }) => set('state', target.checked ? 'ENABLED' : 'DISABLED')}
        />
        <NativeSelect
          aria-label="Default variant"
          size="xs"
          flex="1 1 8rem"
          maw="20rem"
          data={options}
          value={JSON.stringify(defaultVariant)}
          onChange={({ target }) => set('defaultVariant', JSON.parse(target.value) ?? undefined)}
        />
      </Group>
      <Text size="xs" c={isEnabled && isTargeted ? 'var(--warn)' : 'dimmed'} className="wrap">
        {!isEnabled || (defaultVariant === null && !isTargeted)
          ? 'Every caller gets its own default value.'
          : isTargeted
            ? 'Targeting can override the default.'
            : 'No targeting: every caller gets the default.'}{' '}
        <Anchor
          component="button"
          type="button"
          inherit
          underline="always"
          onClick={() => onChange({ type: 'json', text })}
        >
          Edit as JSON
        </Anchor>
      </Text>
      {problem !== null && <Text className="wrap problem">{problem}</Text>}
    </Stack>
  );
}

function previewOf(variants: Flag['variants'], name: string): string {
  const json = Object.hasOwn(variants, name) ? JSON.stringify(variants[name]) : 'no such variant';
  return json.length > MAX_OPTION_CHARACTERS ? `${json.slice(0, MAX_OPTION_CHARACTERS)}…` : json;
}
