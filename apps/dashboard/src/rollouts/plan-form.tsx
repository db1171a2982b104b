import { Group, TextInput } from '@mantine/core';
import type { ReactNode } from 'react';
import { planProblems, type PlanText } from './plan-text.js';

const FIELDS = [
  { name: 'stages', label: 'Stages', description: 'Instances that use it, in total', flex: '2 1 12rem' },
  { name: 'bake', label: 'Bake time', description: 'Of each stage', flex: '1 1 6rem' },
  { name: 'labels', label: 'Labels', description: 'Of the first stage, like zone=eu', flex: '2 1 12rem' },
  { name: 'timeout', label: 'Timeout', description: 'Of each answer', flex: '1 1 6rem' },
] as const;

type Props = { readonly plan: PlanText; readonly onChange: (plan: PlanText) => void };

export function PlanForm({ plan, onChange }: Props): ReactNode {
  const problems = planProblems(plan);
  return (
    <Group gap="xs" align="start" role="group" aria-label="Plan">
      {FIELDS.map(({ name, ...field }) => (
        <TextInput
          key={name}
          {...field}
          autoFocus={name === 'stages'}
          value={plan[name]}
          error={problems[name]}
          onChange={({ target }) => onChange({ ...plan, [name]: target.value })}
        />
      ))}
    </Group>
  );
}
