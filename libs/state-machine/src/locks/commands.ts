import { Unfinished } from '../apply/steps.js';
import { leaseNeed, queueNeed, type Need } from '../auth/needs.js';
import { BASE_CLUSTER_VERSION, BEHAVIOURS } from '../behaviour-flags.js';
import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import {
  decodeChoice,
  decodeFlag,
  decodeList,
  decodeNames,
  encodeNames,
  KEY_LENGTH,
  NAME_LENGTH,
} from '../codec/fields.js';
import type { CommandTable } from '../command-definition.js';
import type { CommandOf, QueueSpace } from '../commands.js';
import { LOCK_MODES, type LockCommand, type LockEnterCommand } from './command-types.js';
import { executeLockEnter } from './lock-enter.js';
import { executeQueueEnter, executeQueueEvict, executeQueueLeave } from './queue-changes.js';

/** Logs store indexes into this list, so never reorder it. */
const QUEUE_SPACES = ['locks', 'elections'] as const satisfies readonly QueueSpace[];
/** Walking past this many waiters in a queue costs about as much as writing one record. */
const WAITERS_PER_WORK = 100;

/** Leaving needs only the lease, so a holder that has lost its permission on the lock can still release it. */
const needsOfLeave = ({ leaseId }: CommandOf<'queueLeave' | 'lockLeave'>): readonly Need[] => [leaseNeed(leaseId)];

export const LOCK_COMMANDS: CommandTable<'queueEnter' | 'queueLeave' | 'queueEvict' | LockCommand['type']> = {
  queueEnter: {
    tag: 9,
    since: BASE_CLUSTER_VERSION,
    needs: ({ space, name, leaseId }) => [queueNeed('lock', space, name), leaseNeed(leaseId)],
    audit: null,
    encode: (sink, command) => {
      encodeQueue(sink, command);
      sink.leaseId(command.leaseId);
      sink.byte(Number(command.wait));
      sink.bytes(command.value);
    },
    decode: (source) => ({
      type: 'queueEnter',
      space: decodeChoice(source, QUEUE_SPACES),
      name: source.text(KEY_LENGTH),
      leaseId: source.leaseId(),
      wait: decodeFlag(source),
      value: source.bytes(),
    }),
    execute: executeQueueEnter,
    work: (_command, { queues }) => 1 + queues.waiterCount / WAITERS_PER_WORK,
  },
  queueLeave: {
    tag: 10,
    since: BASE_CLUSTER_VERSION,
    needs: needsOfLeave,
    audit: null,
    encode: (sink, command) => {
      encodeQueue(sink, command);
      sink.leaseId(command.leaseId);
      sink.byte(Number(command.onlyIfWaiting));
    },
    decode: (source) => ({
      type: 'queueLeave',
      space: decodeChoice(source, QUEUE_SPACES),
      name: source.text(KEY_LENGTH),
      leaseId: source.leaseId(),
      onlyIfWaiting: decodeFlag(source),
    }),
    execute: executeQueueLeave,
    work: () => 1,
    isHousekeeping: ({ onlyIfWaiting }) => onlyIfWaiting,
  },
  queueEvict: {
    tag: 11,
    since: BASE_CLUSTER_VERSION,
    needs: ({ space, name }) => [queueNeed('write', space, name)],
    audit: null,
    encode: encodeQueue,
    decode: (source) => ({
      type: 'queueEvict',
      space: decodeChoice(source, QUEUE_SPACES),
      name: source.text(KEY_LENGTH),
    }),
    execute: (context, command) => new Unfinished(executeQueueEvict(context, command)),
    work: () => 1,
  },
  lockEnter: {
    tag: 32,
    since: BEHAVIOURS.clusterVersion,
    needs: ({ names, leaseId }) => [...names.map((name) => queueNeed('lock', 'locks', name)), leaseNeed(leaseId)],
    audit: null,
    encode: encodeLockEnter,
    decode: decodeLockEnter,
    execute: executeLockEnter,
    // With a call chain, the deadlock search may visit every waiter.
    work: ({ names, chain }, { queues }) =>
      names.length + queues.waiterCount / (chain.length > 0 ? 1 : WAITERS_PER_WORK),
  },
  lockLeave: {
    tag: 33,
    since: BEHAVIOURS.clusterVersion,
    needs: needsOfLeave,
    audit: null,
    encode: (sink, { leaseId, caller, name, onlyIfWaiting }) => {
      sink.leaseId(leaseId);
      sink.text(caller);
      sink.text(name);
      sink.byte(Number(onlyIfWaiting));
    },
    decode: (source) => ({
      type: 'lockLeave',
      leaseId: source.leaseId(),
      caller: source.text(NAME_LENGTH),
      name: source.text(NAME_LENGTH),
      onlyIfWaiting: decodeFlag(source),
    }),
    execute: executeQueueLeave,
    work: () => 1,
    isHousekeeping: ({ onlyIfWaiting }) => onlyIfWaiting,
  },
};

function encodeQueue(sink: ByteSink, queue: { readonly space: QueueSpace; readonly name: string }): void {
  sink.byte(QUEUE_SPACES.indexOf(queue.space));
  sink.text(queue.name);
}

function encodeLockEnter(sink: ByteSink, command: LockEnterCommand): void {
  sink.leaseId(command.leaseId);
  sink.text(command.caller);
  const { terms, chain } = command;
  sink.byte(LOCK_MODES.indexOf(terms.mode));
  sink.varint(terms.weight);
  sink.varint(terms.permits);
  sink.varint(terms.delayMs);
  sink.varint(chain.length);
  for (const token of chain) sink.varint(token);
  encodeNames(sink, command.names);
  sink.byte(Number(command.wait));
  sink.bytes(command.value);
}

const decodeToken = (source: ByteSource): number => source.varint();

function decodeLockEnter(source: ByteSource): LockEnterCommand {
  return {
    type: 'lockEnter',
    leaseId: source.leaseId(),
    caller: source.text(NAME_LENGTH),
    terms: {
      mode: decodeChoice(source, LOCK_MODES),
      weight: source.varint(),
      permits: source.varint(),
      delayMs: source.varint(),
    },
    chain: decodeList(source, decodeToken),
    names: decodeNames(source),
    wait: decodeFlag(source),
    value: source.bytes(),
  };
}
