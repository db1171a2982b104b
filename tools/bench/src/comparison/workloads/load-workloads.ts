import { ABILITY_OF, WORKLOAD_NAMES, type LoadOperation } from '../workload-names.js';
import { DURABLE_SYSTEMS, LATCHKEY_SYSTEMS, LOAD_TURN_MS, type Workload } from '../workload.js';
import { callerOf, loadTrial, prepare } from './load-trial.js';

/** One client with so many calls in flight. */
function oneClient(
  operation: LoadOperation,
  inFlight: number,
  title = WORKLOAD_NAMES.load(operation, inFlight),
): Workload {
  const isLock = operation === 'lock and unlock';
  return {
    name: isLock ? 'lock' : operation,
    title,
    stage: 'load',
    needs: [ABILITY_OF[operation]],
    systems: DURABLE_SYSTEMS,
    warmUpWindowMs: 1_000,
    turnMs: LOAD_TURN_MS,
    start: async (context) => {
      await prepare(context, operation);
      const caller = callerOf(context.client, context.keys, operation);
      return loadTrial(
        context,
        title,
        Array.from({ length: inFlight }, () => caller),
      );
    },
  };
}

export const LOAD_WORKLOADS: readonly Workload[] = [
  oneClient('put', 1),
  { ...oneClient('get', 1), isOptional: true },
  oneClient('lock and unlock', 1),
  oneClient('put', 64),
  oneClient('get', 64),
  oneClient('lock and unlock', 64),
  { ...oneClient('get', 512), isOptional: true },
];

export const heaviestLoad: Workload = oneClient('put', 512);

export const GROWTH_WORKLOADS: readonly Workload[] = (['put', 'get'] as const).map((operation) => ({
  ...oneClient(operation, 64, WORKLOAD_NAMES.growth(operation)),
  name: 'growth',
  stage: 'large',
  systems: [...LATCHKEY_SYSTEMS, 'lease-table', 'etcd'],
  isOptional: true,
}));
