import type { Client, Cluster, KeyValueClient } from '../../peers/system.js';
import { ABILITY_OF, LOAD_OPERATIONS, WORKLOAD_NAMES, type LoadOperation } from '../workload-names.js';
import { DURABLE_SYSTEMS, LOAD_TURN_MS, type Trial, type Workload } from '../workload.js';
import { closeAll, openMany } from './crowd.js';
import { callerOf, keyValueCaller, loadTrial, prepare, type Caller } from './load-trial.js';

const FLEET_SIZE = 64;
const LARGE_FLEET_SIZE = 640;

/** Many clients, each with its own connection and one call in flight. */
function fleet(operation: LoadOperation, size: number): Workload {
  const title = WORKLOAD_NAMES.fleet(operation, size);
  return {
    name: `fleet${size}`,
    title,
    stage: 'load',
    needs: [ABILITY_OF[operation]],
    warmUpWindowMs: 1_500,
    turnMs: LOAD_TURN_MS,
    start: async (context) => {
      await prepare(context, operation);
      const clients = await connectFleet(context.cluster, size);
      const callers = clients.map((client) => callerOf(client, context.keys, operation));
      return closing(clients, loadTrial(context, title, callers));
    },
  };
}

/** The two sizes of an operation are adjacent, because a target compares them. */
export const FLEET_WORKLOADS: readonly Workload[] = LOAD_OPERATIONS.flatMap((operation) => [
  { ...fleet(operation, LARGE_FLEET_SIZE), systems: DURABLE_SYSTEMS },
  fleet(operation, FLEET_SIZE),
]);

/** The JVM and V8 keep compiling for half a minute or more, which the short windows of the other workloads would miss. */
export const clusterWarmUp: Workload = {
  name: 'warm-up',
  title: 'warm-up with puts, gets and locks',
  stage: 'load',
  needs: ['kv', 'lock'],
  systems: DURABLE_SYSTEMS,
  warmUpWindowMs: 8_000,
  isWarmUpOnly: true,
  start: async (context) => {
    const { keys, cluster } = context;
    for (const operation of LOAD_OPERATIONS) await prepare(context, operation);
    const clients = await connectFleet(cluster, FLEET_SIZE);
    const callers = clients.map((client): Caller => async (position) => {
      await callerOf(client, keys, 'put')(position);
      await client.get(keys.keyAt(position));
      await callerOf(client, keys, 'lock and unlock')(position);
    });
    return closing(clients, loadTrial(context, clusterWarmUp.title, callers));
  },
};

export const HTTP_WORKLOADS: readonly Workload[] = (['put', 'get'] as const).map((operation) => ({
  name: 'http',
  title: WORKLOAD_NAMES.http(operation),
  stage: 'load',
  needs: ['http'],
  warmUpWindowMs: 1_500,
  turnMs: LOAD_TURN_MS,
  start: async (context) => {
    await prepare(context, operation);
    const leader = await context.cluster.settledLeader();
    const clients = Array.from({ length: FLEET_SIZE }).flatMap(() => context.cluster.connectHttp?.(leader) ?? []);
    const callers = clients.map((client) => keyValueCaller(client, context.keys, operation));
    return closing(clients, loadTrial(context, WORKLOAD_NAMES.http(operation), callers));
  },
}));

/** Latchkey's clients move to the leader by themselves, so the other systems get that short path too. */
export async function connectFleet(cluster: Cluster, size: number): Promise<readonly Client[]> {
  const leader = await cluster.settledLeader();
  return openMany(size, () => cluster.connect('crowd', leader));
}

function closing(clients: readonly KeyValueClient[], trial: Required<Trial>): Trial {
  return { ...trial, close: () => closeAll(clients).then(() => trial.close()) };
}
