import type { RolloutSummary } from '@latchkey/contracts';
import { Check, Circle, CircleDot, SkipForward, TriangleAlert, X } from 'lucide-react';
import type { ReactNode } from 'react';
import { Tag } from '../components/tones.js';
import { counted } from '../format.js';

const PHASES = {
  check: ['accent', 'checking'],
  stage: ['accent', 'applying'],
  bake: ['accent', 'baking'],
  // Not green: instances may still have rejected the stored change.
  promoted: ['plain', 'promoted'],
  aborted: ['bad', 'aborted'],
} as const;

const STEPS = {
  done: ['good', Check],
  running: ['accent', CircleDot],
  failed: ['bad', X],
  unfinished: ['warn', TriangleAlert],
  skipped: ['plain', SkipForward],
  'not reached': ['plain', Circle],
} as const;

export function PhaseTag({ phase }: Pick<RolloutSummary, 'phase'>): ReactNode {
  return <Tag tone={PHASES[phase][0]}>{PHASES[phase][1]}</Tag>;
}

export function RolloutSteps({
  rollout: { stages, stage, phase, endedBy },
}: {
  readonly rollout: RolloutSummary;
}): ReactNode {
  const titles = [
    'Check',
    ...stages.map((size) => (typeof size === 'number' ? counted(size, 'instance') : size)),
    'Save',
  ];
  const stateOf = (index: number): keyof typeof STEPS => {
    if (phase === 'promoted') {
      if (endedBy === null || index < stage || index > stages.length) return 'done';
      return index === stage ? 'unfinished' : 'skipped';
    }
    if (index !== stage) return index < stage ? 'done' : 'not reached';
    return phase === 'aborted' ? 'failed' : 'running';
  };
  return (
    <ol className="steps" aria-label="Steps">
      {titles.map((title, index) => {
        const state = stateOf(index);
        const [tone, Icon] = STEPS[state];
        return (
          <li key={index} className="tinted" data-tone={tone} aria-current={state === 'running' ? 'step' : undefined}>
            <Icon role="img" aria-hidden={false} aria-label={state} />
            {title}
            {(state === 'unfinished' || state === 'skipped') && `, ${state}`}
          </li>
        );
      })}
    </ol>
  );
}
