import { createSecretKey } from 'node:crypto';
import { MAX_VALUE_BYTES } from '@latchkey/contracts';
import type { Loggers, NodeOptions, PartLogger, RandomSource } from '@latchkey/node-service';
import type { NodeId } from '@latchkey/raft';
import type { CheckpointPatience, CheckpointedStateMachine, ReplicaOptions } from '@latchkey/replica';
import type { ApplyResult } from '@latchkey/state-machine';
import type { NodeSettings } from '../world/node-settings.js';
import type { Random } from '../world/random.js';

/** Short enough to take effect in a process that lives for a few seconds. */
const PATIENCE: CheckpointPatience = { passingRows: 8, maxDelayMs: 3_000, maxDelayBytes: Infinity };

const ENCRYPTION_KEYS = ['old', 'new'].map((id) => [id, createSecretKey(Buffer.alloc(32, id))] as const);

type Machine = { readonly id: NodeId; readonly joins: boolean; readonly configuredPeers: readonly NodeId[] };

/** The settings that an operator would give this node. */
export function nodeOptions({ id, joins, configuredPeers }: Machine, settings: NodeSettings): NodeOptions {
  return {
    nodeId: id,
    clusterId: 'simulation',
    peers: new Map(configuredPeers.map((peer) => [peer, `http://${peer}`])),
    joiningPeers: new Map(),
    join: joins,
    canHavePeers: true,
    heartbeatMs: settings.raft.heartbeatIntervalMs,
    electionTimeoutMs: settings.raft.electionTimeoutMs,
    snapshotEntries: settings.checkpointEveryEntries,
    ...settings.history,
    // Old values leave memory as early as possible, so that reading them needs the disk.
    historyMemoryBytes: 0,
    // A long run trims its log in the midst of writes and faults.
    rest: { intervalMs: 12_000, quietIntervals: 1, quietBytes: Infinity, minBytes: 0 },
    verifyIntervalMs: 0,
    applyWorkPerStep: settings.workPerStep - 1,
    bootstrapToken: settings.bootstrapToken,
    maxValueBytes: MAX_VALUE_BYTES,
    // A key rotation that is half done.
    encryptionKeys: new Map(id === 'n1' ? ENCRYPTION_KEYS : ENCRYPTION_KEYS.toReversed()),
  };
}

/** Replaces the replica's production limits, which a short run never reaches, with those of the run. */
export function variedOptions(
  production: ReplicaOptions<ApplyResult>,
  settings: NodeSettings,
  stateMachine: CheckpointedStateMachine<ApplyResult>,
): ReplicaOptions<ApplyResult> {
  const { raft, checkpoints, incarnation } = production;
  const { checkpointEveryEntries: everyEntries } = settings;
  const joins = raft.initialMembership.voters.length === 0;
  const { initialMembership } = joins ? raft : settings.raft;
  // Half of the processes delay a checkpoint while compaction shrinks it.
  const pace = { everyBytes: Infinity, ...(incarnation % 2 === 0 ? { patience: PATIENCE } : {}) };
  return {
    ...production,
    ...settings.limits,
    raft: { ...raft, ...settings.raft, initialMembership },
    identity: settings.hasIdentityChecks ? (production.identity ?? null) : null,
    stateMachine,
    checkpoints:
      checkpoints === null
        ? null
        : { store: checkpoints.store, crc32: checkpoints.crc32, stateMachine, everyEntries, ...pace },
  };
}

export function randomSourceOf(random: Random): RandomSource {
  return {
    integer: (bound) => random.bits48() % bound,
    bytes: (count) => Buffer.from(Array.from({ length: count }, () => random.integer(0, 255))),
    uuid: () => random.bits48().toString(16),
  };
}

/** Passes warnings and errors to `note` and drops the other levels. */
export function traceLoggers(note: (level: string, message: string) => void): Loggers {
  const drop = (): void => undefined;
  const logger: PartLogger = {
    trace: drop,
    debug: drop,
    info: drop,
    warn: (message) => note('warning', message),
    error: (message, details) => {
      const reason = details?.['reason'];
      note('error', typeof reason === 'string' ? `${reason}: ${message}` : message);
    },
    // Traced with its cause when the node handles the failure.
    fatal: drop,
  };
  return { part: () => logger };
}
