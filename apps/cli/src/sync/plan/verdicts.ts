import type { InstanceVerdict } from '@latchkey/sdk';

/** From the worst to the least telling. */
const VERDICTS: readonly InstanceVerdict['verdict'][] = ['rejected', 'silent', 'accepted', 'validated', 'unaffected'];

export const hasFailed = ({ verdict }: InstanceVerdict): boolean => verdict === 'rejected' || verdict === 'silent';

/** One verdict for each instance: its worst, with all of its findings. */
export function mergedVerdicts(verdicts: readonly InstanceVerdict[]): readonly InstanceVerdict[] {
  const byLease = new Map<string, InstanceVerdict>();
  for (const verdict of verdicts) {
    const known = byLease.get(verdict.lease) ?? verdict;
    const all = (list: 'unused' | 'defaulted'): string[] => [...new Set([...known[list], ...verdict[list]])];
    const worst = VERDICTS.indexOf(verdict.verdict) < VERDICTS.indexOf(known.verdict) ? verdict : known;
    byLease.set(verdict.lease, { ...worst, unused: all('unused'), defaulted: all('defaulted') });
  }
  return [...byLease.values()];
}
