import { setTimeout as pause } from 'node:timers/promises';
import { waitFor } from '../../../../test/support/wait-for.js';
import { ProcessCluster, type StorageKind } from '../cluster/process-cluster.js';
import { BackgroundLoad } from './background-load.js';
import { FilledKeys } from './filled-keys.js';
import { connectToLeader } from './leader-client.js';
import type { NodeSettings } from './node-settings.js';
import { snapshotsTaken, writeBeyondLog } from './outdated-follower.js';
import type { ResultSheet } from './result-sheet.js';

const VALUE_BYTES = 256;
const PUTS_IN_FLIGHT = 4;

export type PausedRejoinOptions = {
  readonly keys: number;
  readonly storage: StorageKind;
  readonly pauseMs: number;
  readonly runMs: number;
  readonly limitSeconds: number;
  readonly settings: NodeSettings;
};

/** A wiped follower rejoins under write load, while one node after the other is paused. */
export async function measurePausedRejoin(options: PausedRejoinOptions, sheet: ResultSheet): Promise<void> {
  const keys = new FilledKeys(options.keys, VALUE_BYTES);
  await using cluster = await ProcessCluster.start(options);
  await using client = await connectToLeader(cluster);
  console.log(`${keys.count} keys written in ${(await keys.fill(client)).toFixed(1)} s`);
  const [leader, follower] = [await cluster.leader(), await cluster.follower()];
  await cluster.member(follower).wipe();
  await writeBeyondLog({ cluster, leader, appliedIndex: 1 }, { client, keys });
  const before = await cluster.status(leader);
  await cluster.member(follower).startPostgres();
  cluster.member(follower).startNode();
  const limitMs = options.limitSeconds * 1000;
  await waitFor('the node to listen', () => cluster.status(follower), limitMs);

  await using load = new BackgroundLoad(client, keys, PUTS_IN_FLIGHT);
  const startMs = performance.now();
  const ready = waitFor(
    `${follower} to be ready`,
    async () => {
      const { ok } = await fetch(`${cluster.url(follower)}/readyz`, { method: 'HEAD' });
      return ok ? (performance.now() - startMs) / 1000 : null;
    },
    limitMs,
  );
  const pauses = await pauseInTurn(cluster, options, ready);
  const seconds = await ready;
  const { perSecond } = await load.stop();
  const after = await cluster.settled();
  const terms = Math.max(...after.map(({ term }) => term)) - before.term;
  console.log(`${follower} was ready after ${pauses} pauses, beside ${perSecond.toFixed(0)} puts/s`);
  sheet.record('meanwhile', { pauses, putsPerSecond: perSecond });
  sheet.atMost('ready', { measured: seconds, limit: options.limitSeconds, unit: 's' });
  sheet.atLeast('terms begun', { measured: terms, limit: 1, unit: '' });
  sheet.atLeast('snapshots taken', { measured: await snapshotsTaken(cluster.url(follower)), limit: 1, unit: '' });
  sheet.atMost('distinct states', {
    measured: new Set(after.map(({ stateHash }) => stateHash)).size,
    limit: 1,
    unit: '',
  });
}

/** @returns the number of pauses, once `end` has settled and every node runs again */
async function pauseInTurn(
  cluster: ProcessCluster,
  { pauseMs, runMs }: PausedRejoinOptions,
  end: Promise<unknown>,
): Promise<number> {
  const ended = Promise.allSettled([end]).then(() => true);
  for (let count = 0; ; count += 1) {
    if (await Promise.race([ended, pause(runMs)])) return count;
    const id = cluster.ids[count % cluster.ids.length] ?? '';
    const { pid } = cluster.member(id);
    if (pid === null) throw new Error(`${id} has exited`);
    process.kill(pid, 'SIGSTOP');
    await pause(pauseMs);
    process.kill(pid, 'SIGCONT');
  }
}
