import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Files below `test/` that can take minutes, by the start of their path, in the order in which they start. */
const SLOW_FILES = [
  'distribution/packages/installs.',
  'distribution/packages/latchkey.',
  'distribution/packages/nest-cli.',
  'distribution/upgrade/rolling/',
  'distribution/upgrade/differential/',
  'distribution/compatibility/stored-data.',
  'raft/simulation/sweep',
  'e2e/storage/durability-rounds.',
  'e2e/standby/takeovers.',
  'contracts/limits/refusals.',
  'repo/docs/examples/',
  'repo/docs/site/browser.',
  'raft/simulation/fleet.',
  'raft/simulation/partitions.',
  'raft/mutation/mutants.release.',
  'distribution/packages/older-peers.',
];

/** In a clean checkout Vitest knows no times and starts the largest files first, so a short, slow one would run last. */
export class SlowFirstSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((first, second) => rankOf(first) - rankOf(second));
  }
}

function rankOf({ moduleId }: TestSpecification): number {
  const rank = SLOW_FILES.findIndex((part) => moduleId.includes(`/test/${part}`));
  return rank === -1 ? SLOW_FILES.length : rank;
}
