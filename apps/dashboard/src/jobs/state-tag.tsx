import type { ReactNode } from 'react';
import { Tag, type Tone } from '../components/tones.js';
import { formatCount } from '../format.js';

const TONES: Readonly<Record<string, Tone>> = {
  ok: 'good',
  unknown: 'plain',
  unscheduled: 'warn',
  running: 'good',
  succeeded: 'good',
  moving: 'accent',
  delayed: 'warn',
  unrecorded: 'plain',
  paused: 'accent',
  resumed: 'accent',
  removed: 'plain',
  dismissed: 'plain',
  retrying: 'warn',
  skipped: 'plain',
  inconsistent: 'warn',
};

type Props = { readonly state: string; readonly count?: number; readonly needsAttention?: boolean };

/** The state of a partition or job, or the outcome of a run. A job that runs or is paused can still need attention. */
export function StateTag({ state, count, needsAttention = false }: Props): ReactNode {
  const tone = TONES[state] ?? 'bad';
  return (
    <Tag tone={needsAttention && tone !== 'bad' ? 'warn' : tone}>
      {count === undefined ? state : `${formatCount(count)} ${state}`}
    </Tag>
  );
}
