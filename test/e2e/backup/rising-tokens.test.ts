import { clockRevision, encodeCommandBatch, type Behaviour } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { put } from '../../../libs/state-machine/src/test-support/commands.js';
import { chances } from '../../support/chances.js';
import { ClusterLine } from './cluster-line.js';

const SEEDS = Array.from({ length: 60 }, (_, at) => at + 1);
const VERSIONS = [5, 6, 7, 8, 9] as const;
const STEPS = 10;
const RESTORES = ['restore one', 'restore each of three', 'restore three at once', 'standbys'];
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const PUT = encodeCommandBatch({ origin: { type: 'none' }, commands: [put('key', 'value')] });
const MAY_REPEAT = expect.stringContaining('cannot raise the tokens by the clock');

/** Every start after a restore can fail in its first election, or lack a node. */
async function startRestored(line: ClusterLine, below: (bound: number) => number): Promise<void> {
  if (below(3) === 0) {
    await line.start();
    await line.clock.advance(below(1_500));
    await line.stop();
  }
  await line.start({}, 2 + below(2));
}

/** Runs a cluster at a version below the floor, as an earlier release did. */
const heldAt = (version: Behaviour) => ({ minClusterVersion: version, maxClusterVersion: version });

async function expectAgreement(line: ClusterLine): Promise<void> {
  await line.start();
  await line.clock.advance(2_000);
  const states = line.running.map(({ node: { state, isReady } }) => {
    const { revision, stateHash, historyId } = state.reader;
    return { revision, stateHash, historyId, isReady };
  });
  expect(states).toEqual(line.nodes.map(() => ({ ...states[0], isReady: true })));
}

/** A backup at that cluster version, and the last token, which is from after a later jump. */
async function backupBeforeJump(line: ClusterLine, version: Behaviour) {
  await line.start(heldAt(version));
  await line.tokens();
  const path = await line.backUp();
  await line.jump(false);
  await line.start();
  return { path, last: Math.max(...(await line.tokens())) };
}

describe('fencing tokens', () => {
  it.each(SEEDS)('rise through backups, jumps, restores and growth, and all nodes agree (seed %i)', async (seed) => {
    const [line, below] = [new ClusterLine(seed), chances(seed)];
    await line.start(heldAt(VERSIONS[seed % VERSIONS.length] ?? 9));
    let last = Math.max(...(await line.tokens()));
    const backups = [await line.backUp()];
    const story: string[] = [];
    while (story.length < STEPS) {
      const moves = [...RESTORES, ...(line.nodes.length === 1 ? ['jump', 'jump', 'copy', 'grow'] : [])];
      const move = moves[below(moves.length)] ?? '';
      const [at, isRestore] = [below(backups.length), RESTORES.includes(move)];
      const path = (isRestore ? backups[at] : backups.at(-1)) ?? expect.fail('no backup');
      story.push(`${move}${isRestore ? ` from backup ${at}` : ''}`);
      // Only a cluster that is no longer held back can take new nodes.
      if (move === 'grow' && story.length === 1)
        await line
          .stop()
          .then(() => line.start())
          .then(() => line.tokens());
      if (move === 'grow') await line.grow();
      else if (move.startsWith('restore')) {
        await line.restore(path, move === 'restore one' ? 1 : 3, move !== 'restore each of three');
        await startRestored(line, below);
      } else {
        if (isRestore) await line.restore(path, 1);
        await line.jump(move !== 'jump').then(() => line.start());
      }
      const tokens = await line.tokens();
      expect(Math.min(...tokens), story.join(', ')).toBeGreaterThan(last);
      last = Math.max(...tokens);
      await expectAgreement(line);
      backups.push(await line.backUp());
    }
    expect(line.warnings).not.toContainEqual(MAY_REPEAT);
  });

  it.each([5, 8, 9] as const)(
    'rise if a node is absent after the restore of a backup of version %i',
    async (version) => {
      const line = new ClusterLine(1);
      const { path, last } = await backupBeforeJump(line, version);
      await line.restore(path, 3);
      await line.start({}, 2);
      expect(Math.min(...(await line.tokens()))).toBeGreaterThan(last);
      await expectAgreement(line);
    },
  );

  it('have risen before a restored node lets its first read or write through', async () => {
    const line = new ClusterLine(1);
    const { path, last } = await backupBeforeJump(line, 9);
    await line.restore(path, 3);
    for (const { id } of line.nodes) line.network.partition([id]);
    await line.start();
    await line.clock.advance(100);
    const calls = line.running.flatMap(({ node }) => {
      const elected = new Promise((resolve) => node.onLeaderChanged((id) => void (id !== null && resolve(id))));
      return [
        elected.then(() => node.serving.readBarrier()).then(() => node.state.reader.revision),
        elected.then(() => node.serving.propose(PUT)).then(({ revisions }) => revisions[0]?.revision ?? 0),
      ];
    });
    line.network.heal();
    expect(Math.min(...(await line.settle(Promise.all(calls))))).toBeGreaterThan(last);
  });

  it('jump only at the first start of a restored cluster', async () => {
    const line = new ClusterLine(1);
    await line.restore((await backupBeforeJump(line, 9)).path, 1);
    await line.start();
    const [first = 0] = await line.tokens();
    await line.stop();
    await line.start();
    expect(await line.tokens()).toEqual([first + 2]);
  });

  it.each([0, DAY_MS])('rise by a step, with a warning, if the clock is behind them (backup: +%i ms)', async (ms) => {
    const line = new ClusterLine(1);
    await backupBeforeJump(line, 9);
    await line.jump(false, DAY_MS);
    await line.start();
    const [last = 0] = await line.tokens();
    await line.restore(await line.backUp(ms), 1);
    await line.start();
    // The original may have gone on writing for as long as it was ahead.
    expect(Math.min(...(await line.tokens()))).toBeGreaterThan(last + clockRevision(0.99 * DAY_MS) - clockRevision(0));
    expect(line.warnings).toContainEqual(MAY_REPEAT);
  });

  it("stay near the clock if that of the restore's machine is a little ahead", async () => {
    const line = new ClusterLine(1);
    const { path } = await backupBeforeJump(line, 9);
    await line.restore(path, 1, true, 30_000);
    await line.start();
    const last = Math.max(...(await line.tokens()));
    await line.clock.advance(60_000);
    await line.restore(path, 3);
    await line.start();
    expect(Math.min(...(await line.tokens()))).toBeGreaterThan(last);
    expect(line.warnings).not.toContainEqual(MAY_REPEAT);
  });

  it.each([2, 60])("get ahead by twice the %i minutes that the restore's machine is fast", async (minutes) => {
    const line = new ClusterLine(1);
    const { path } = await backupBeforeJump(line, 9);
    await line.restore(path, 1, true, minutes * MINUTE_MS);
    await line.start();
    const last = Math.max(...(await line.tokens()));
    expect(last).toBeLessThan(clockRevision(line.clock.wallTimeMs() + 2 * minutes * MINUTE_MS));
    await line.stop();
    await line.clock.advance(2 * minutes * MINUTE_MS);
    await line.restore(path, 1);
    await line.start();
    expect(Math.min(...(await line.tokens()))).toBeGreaterThan(last);
  });

  it.each([1, 3])('stay within an hour of the clock if a slow node has made the backup (%i nodes)', async (size) => {
    const line = new ClusterLine(1);
    await backupBeforeJump(line, 9);
    const path = await line.backUp(-2 * MINUTE_MS);
    const last = Math.max(...(await line.tokens()));
    await line.restore(path, size);
    await line.start();
    const tokens = await line.tokens();
    expect(Math.min(...tokens)).toBeGreaterThan(last);
    expect(Math.max(...tokens)).toBeLessThan(clockRevision(line.clock.wallTimeMs() + 60 * MINUTE_MS));
  });

  it('are refused by standbys whose clock is behind the restored writes', async () => {
    const line = new ClusterLine(1);
    await backupBeforeJump(line, 9);
    await line.restore(await line.backUp(), 1);
    await expect(line.jump(true, -DAY_MS)).rejects.toThrow('is ahead of the clock');
  });
});
