import { describe, expect, it } from 'vitest';
import { ALL_WORKLOADS, selectContests } from './all-workloads.js';

const systems = [
  { name: 'etcd', abilities: ['kv', 'lock', 'leader'] },
  { name: 'redlock', abilities: ['lock'] },
] as const;
const chosen = (only: readonly string[] | null, all = false): string[] =>
  selectContests({ systems, only, all }).map((contest) => `${contest.workload.name}: ${contest.systems.join()}`);

describe('choice of workloads', () => {
  it('includes optional workloads and systems only on request', () => {
    const optional = ['hang: etcd', 'fleet640: etcd,redlock'];
    expect(chosen(null).filter((contest) => optional.includes(contest))).toEqual([]);
    expect(chosen(null, true)).toEqual(expect.arrayContaining(optional));
  });

  it('warms the cluster up only before a workload that measures a rate', () => {
    expect(chosen(['contended'])).toEqual(['warm-up: etcd', 'contended: etcd,redlock']);
    expect(chosen(['hang'])).toEqual(['hang: etcd']);
  });

  it('can tell the workloads apart by title', () => {
    expect(new Set(ALL_WORKLOADS.map(({ title }) => title)).size).toBe(ALL_WORKLOADS.length);
  });
});
