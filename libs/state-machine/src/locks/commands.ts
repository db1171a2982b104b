import { Unfinished } from '../apply/steps.js';
import { leaseNeed, queueNeed, type Need } from '../auth/needs.js';
import { BASE_CLUSTER_VERSION, BEHAVIOURS } from '../migrations/behaviour-flags.js';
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
import { LOCK_MODES, type EnterCommand, type LockCommand, type LockEnterCommand } from './command-types.js';
import { executeLockEnter } from './lock-enter.js';
import { executeQueueEnter, executeQueueEvict, executeQueueLeave } from './queue-changes.js';
import type { ReplicatedState } from '../apply/apply-context.js';
import { workOfEnd } from '../leases/commands.js';
import { executeTimedEnd } from './timed-holds.js';

/** Logs store indexes into this list, so never reorder it. */
const QUEUE_SPACES = ['locks', 'elections'] as const satisfies readonly QueueSpace[];
/** Walking past this many waiters in a queue costs about as much as writing one record. */
const WAITERS_PER_WORK = 100;
/** A timed hold also has a lease, an entry row and a line in the history. */
const HOLD_WORK = 3;

/** Leaving needs only the lease, so a holder that has lost its permission on the lock can still release it. */
const needsOfLeave = ({
  leaseId,
}: CommandOf<'queueLeave' | 'lockLeave' | 'lockOverrun' | 'timedEnd'>): readonly Need[] => [leaseNeed(leaseId)];

const needsOfEnter = ({ names, leaseId }: EnterCommand): readonly Need[] => [
  ...names.map((name) => queueNeed('lock', 'locks', name)),
  leaseNeed(leaseId),
];

/** With a call chain, the deadlock search may visit every waiter. */
const workOfEnter = ({ names, chain }: EnterCommand, { queues }: ReplicatedState): number =>
  names.length + queues.waiterCount / (chain.length > 0 ? 1 : WAITERS_PER_WORK);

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
    needs: needsOfEnter,
    audit: null,
    encode: encodeLockEnter,
    decode: decodeLockEnter,
    execute: executeLockEnter,
    work: workOfEnter,
  },
  timedEnter: {
    tag: 34,
    since: BEHAVIOURS.timedLocks,
    needs: needsOfEnter,
    audit: null,
    encode: (sink, command) => {
      encodeLockEnter(sink, command);
      sink.varint(command.terms.ttlMs);
      sink.leaseId(command.holdId);
    },
    decode: (source) => {
      const enter = decodeLockEnter(source);
      const terms = Object.assign(enter.terms, { ttlMs: source.varint() });
      const { leaseId, caller, chain, names, wait, value } = enter;
      return { type: 'timedEnter', leaseId, caller, terms, chain, names, wait, value, holdId: source.leaseId() };
    },
    execute: executeLockEnter,
    work: (command, state) => HOLD_WORK + workOfEnter(command, state),
  },
  timedEnd: {
    tag: 35,
    since: BEHAVIOURS.timedLocks,
    needs: needsOfLeave,
    audit: null,
    encode: (sink, { leaseId }) => sink.leaseId(leaseId),
    decode: (source) => ({ type: 'timedEnd', leaseId: source.leaseId() }),
    execute: (context, command) => new Unfinished(executeTimedEnd(context, command)),
    work: (command, state) => HOLD_WORK + workOfEnd(command, state),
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
  lockOverrun: {
    tag: 37,
    since: BEHAVIOURS.release2,
    needs: needsOfLeave,
    audit: null,
    encode: (sink, { leaseId, caller = '', name }) => {
      sink.leaseId(leaseId);
      sink.text(caller);
      sink.text(name);
    },
    decode: (source) => ({
      type: 'lockOverrun',
      leaseId: source.leaseId(),
      caller: source.text(NAME_LENGTH) || undefined,
      name: source.text(NAME_LENGTH),
    }),
    execute: (context, { caller, name, leaseId }) => {
      const leave = { name, leaseId, onlyIfWaiting: false };
      return caller === undefined
        ? executeQueueLeave(context, { ...leave, type: 'queueLeave', space: 'locks' }, 'maxHoldMs')
        : executeQueueLeave(context, { ...leave, type: 'lockLeave', caller }, 'maxHoldMs');
    },
    work: () => 1,
  },
};

function encodeQueue(sink: ByteSink, queue: { readonly space: QueueSpace; readonly name: string }): void {
  sink.byte(QUEUE_SPACES.indexOf(queue.space));
  sink.text(queue.name);
}

function encodeLockEnter(sink: ByteSink, command: EnterCommand): void {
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
