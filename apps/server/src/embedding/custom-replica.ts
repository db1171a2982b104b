import {
  checkpointOptions,
  knownPeers,
  raftConfig,
  randomIncarnation,
  REPLICA_LIMITS,
  SystemClock,
} from '@latchkey/node-service';
import {
  createReplica,
  type CheckpointedStateMachine,
  type Replica as Driver,
  type ReplicaObserver,
  type ReplicaStatus as DriverStatus,
} from '@latchkey/replica';
import { createPeerTransport, createStores } from '../adapters/adapters.js';
import { SYSTEM_RANDOM } from '../adapters/system-random.js';
import { createLoggers } from '../logging/part-logger.js';
import type { MemberOptions } from './member-options.js';
import { settingsOfOptions } from './settings-of-options.js';

/** Well below the largest message of the built-in transport. */
export const MAX_COMMAND_BYTES = 1024 * 1024;

export type ReplicaOptions<Outcome> = MemberOptions & {
  readonly stateMachine: CheckpointedStateMachine<Outcome>;
  /** Called when the replica has stopped for good, because its store or state machine failed. */
  readonly onFailure?: ((error: Error) => void) | undefined;
};

export type ReplicaStatus = Pick<DriverStatus, 'role' | 'leaderId' | 'commitIndex' | 'appliedIndex' | 'phase'>;

/** One member of a cluster that replicates the application's own state machine. */
export type Replica<Outcome> = Pick<Driver<Outcome>, 'stop'> & {
  /** Resolves once this node has applied all that was committed before the call. @throws ReplicaError NO_LEADER, SHUTTING_DOWN */
  readBarrier(this: void): ReturnType<Driver<Outcome>['readBarrier']>;
  /** Replicates `command`, through the leader, and returns what `apply` returned for it on this node. @throws ReplicaError */
  propose(command: Uint8Array): Promise<Outcome>;
  status(): ReplicaStatus;
};

/** Restores the state machine from the store and joins the peers. A leader may not be known yet when this resolves. */
export async function startReplica<Outcome>({
  stateMachine,
  onFailure,
  ...member
}: ReplicaOptions<Outcome>): Promise<Replica<Outcome>> {
  const settings = { ...settingsOfOptions(member), canHavePeers: true };
  const logger = createLoggers({ nodeId: settings.nodeId, levels: settings.logLevels }).part('replica');
  const observer: ReplicaObserver = {
    warning: (message, details) => logger.warn(message, details),
    failed: (error) => {
      logger.error('the replica has stopped', { error });
      onFailure?.(error);
    },
  };
  const stores = await createStores(settings, logger);
  const driver = createReplica({
    raft: raftConfig(settings, SYSTEM_RANDOM),
    ...REPLICA_LIMITS,
    logStore: stores.logStore,
    identity: { store: stores.identity, newStoreId: () => SYSTEM_RANDOM.uuid() },
    checkpoints: { store: stores.checkpoints, stateMachine, ...checkpointOptions(settings) },
    transport: await createPeerTransport(settings, logger),
    configuredPeers: [...knownPeers(settings).keys()],
    configuredAddresses: knownPeers(settings),
    stateMachine,
    clock: new SystemClock(),
    observer,
    onLeaderRequest: () => Promise.reject(new Error('this replica serves no leader requests')),
    incarnation: randomIncarnation(SYSTEM_RANDOM),
  });
  await driver.start().catch(async (error: unknown) => {
    await driver.stop();
    throw error;
  });
  return {
    propose: async (command) => driver.propose(checkedCopy(command)),
    readBarrier: () => driver.readBarrier(),
    status: () => driver.status(),
    stop: () => driver.stop(),
  };
}

/** Checks a command and copies it, because the caller may reuse its buffer while the command is queued. */
function checkedCopy(command: Uint8Array): Uint8Array {
  if (!(command instanceof Uint8Array)) throw new TypeError('a command must be a Uint8Array or a Buffer');
  if (command.length > MAX_COMMAND_BYTES)
    throw new RangeError(`a command may have at most ${MAX_COMMAND_BYTES} bytes, not ${command.length}`);
  return new Uint8Array(command);
}
