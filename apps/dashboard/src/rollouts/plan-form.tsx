import { Group, Textarea, TextInput } from '@mantine/core';
import type { ChangeEvent, ReactNode } from 'react';
import { planProblems, type PlanText } from './plan-text.js';

const FIELDS = [
  { name: 'stages', label: 'Stages', description: 'Instances that use it, in total', flex: '2 1 12rem' },
  { name: 'bake', label: 'Bake time', description: 'Of each stage', flex: '1 1 6rem' },
  { name: 'labels', label: 'Labels', description: 'Of stage 1; one per line, like zone=eu', flex: '2 1 14rem' },
  { name: 'timeout', label: 'Timeout', description: 'Of each answer', flex: '1 1 6rem' },
] as const;

type Props = { readonly plan: PlanText; readonly onChange: (plan: PlanText) => void };

export function PlanForm({ plan, onChange }: Props): ReactNode {
  const problems = planProblems(plan);
  return (
    <Group gap="xs" align="start" role="group" aria-label="Plan">
      {FIELDS.map(({ name, ...field }) => {
        const props = {
          ...field,
          value: plan[name],
          error: problems[name],
          onChange: ({ target }: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) =>
            onChange({ ...plan, [name]: target.value }),
        };
        return name === 'labels' ? (
          <Textarea key={name} {...props} rows={plan.labels.split('\n').length} />
        ) : (
          <TextInput key={name} {...props} autoFocus={name === 'stages'} />
        );
      })}
    </Group>
  );
}
