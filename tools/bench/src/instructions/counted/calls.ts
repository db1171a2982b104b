// The program that Callgrind counts for puts, gets and lock pairs.
import type { Latchkey } from '@latchkey/sdk';
import { linearizableGet, lockPair, put } from '../../../../../test/support/measuring/workloads.js';
import { startCluster } from './cluster.js';
import { countWindows, type Window } from './window.js';

const LOADS = { put, get: linearizableGet, 'lock pair': lockPair };
const FLEET_SIZE = 64;
const WARM_UP_ROUNDS = 5;

function windowOf(name: string, calls: readonly ((position: number) => Promise<unknown>)[], callsEach: number): Window {
  const repeat = (count: number): Promise<unknown> =>
    Promise.all(
      calls.map(async (call, client) => {
        for (let done = 0; done < count; done += 1) await call(done * calls.length + client);
      }),
    );
  // Followers apply an entry when the next one arrives, so the last one before the window must be of the same load.
  return { name, operations: calls.length * callsEach, prepare: () => repeat(1), run: () => repeat(callsEach) };
}

const clients: readonly Latchkey[] = await startCluster(FLEET_SIZE);
const windows = Object.entries(LOADS).flatMap(([name, load]) => {
  const calls = clients.map((client) => load(client));
  return [
    windowOf(`${name}, ${FLEET_SIZE} clients`, calls, 8),
    windowOf(`${name}, one in flight`, calls.slice(0, 1), 128),
  ];
});
// In turns, so that the code is optimized for all loads, as on a real node.
for (let round = 0; round < WARM_UP_ROUNDS; round += 1)
  for (const { prepare, run } of windows) await prepare().then(run);
// Values that share a slab of the log with many lock entries are copied out of it. These puts fill that slab.
for (let round = 0; round < 2; round += 1) await windows[0]?.run();
await countWindows(windows);
