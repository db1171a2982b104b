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
};

/** The state of a partition or job, or the outcome of a run. */
export function StateTag({ state, count }: { readonly state: string; readonly count?: number }): ReactNode {
  return <Tag tone={TONES[state] ?? 'bad'}>{count === undefined ? state : `${formatCount(count)} ${state}`}</Tag>;
}
