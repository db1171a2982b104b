import type { ReactNode } from 'react';
import { Notice } from '../components/tones.js';
import { useIsOverQuota } from './job-queries.js';

export function QuotaNotice(): ReactNode {
  return (
    useIsOverQuota() && (
      <Notice tone="bad" title="The cluster is over its quota, so jobs may not start and partitions may not move" />
    )
  );
}
