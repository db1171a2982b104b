import { describe, expect, it } from 'vitest';
import type { StorageKind } from '../../faults/cluster/process-cluster.js';
import { runRounds } from '../../faults/rounds/rounds.js';

/** Low, so that kills interrupt checkpoints and compactions of the log too. */
const SETTINGS = { LATCHKEY_SNAPSHOT_ENTRIES: '100' };

/** `npm run test:faults -- rounds` does hundreds. */
async function expectNothingLost(storage: StorageKind, rounds: number) {
  const lines: string[] = [];
  const summary = await runRounds({ storage, rounds, seed: 20, settings: SETTINGS, log: (line) => lines.push(line) });
  expect(summary.problems, lines.join('\n')).toEqual([]);
  expect(summary.rounds).toHaveLength(rounds);
  expect(summary.rounds.map(({ killed }) => killed)).toContain('everything');
  expect(summary.acknowledgedPuts).toBeGreaterThan(rounds);
  return summary;
}

describe(
  'kills under load lose no acknowledged write, show no other, and end with equal states',
  { timeout: 600_000 },
  () => {
    it('on Postgres, with each kind of kill twice', { tags: ['postgres'] }, async () => {
      expect((await expectNothingLost('postgres', 6)).lockGrants).toBeGreaterThan(0);
    });

    it('on the embedded store', async () => {
      expect((await expectNothingLost('embedded', 3)).unaskedEnds).toBe(0);
    });
  },
);
