import type { Command, CommandOf, Operation } from '../commands.js';
import type { LeaseId } from '../ids.js';
import { singleKey } from '../mvcc/key-range.js';
import { entryIdOfKey } from '../locks/queue-key.js';
import type { QueueActivity } from './queue-activity.js';

/** What a command in the log's tail can tell a `LeasePreview`. */
export type Tail = {
  /** Only for a command whose effect depends on nothing but leases, access control and the cluster's settings. */
  execute(command: Command): void;
  grant(command: CommandOf<'leaseGrant'>): void;
  startHold(command: CommandOf<'timedEnter'>): void;
  retime(command: CommandOf<'leaseRetime'>): void;
  /** The command may create, end or change this lease, depending on data that has not been loaded. */
  doubt(leaseId: LeaseId): void;
  readonly queues: QueueActivity;
};

type Effect<Type extends Command['type']> = (command: CommandOf<Type>, tail: Tail) => void;

/** The command changes no lease, credential or role, and removes no queue entry. */
const none = (): void => undefined;
const executed = (command: Command, tail: Tail): void => tail.execute(command);
const changesLease = ({ leaseId }: { readonly leaseId: LeaseId }, tail: Tail): void => tail.doubt(leaseId);

/** Has no default, so that a new command does not compile without a decision. */
const EFFECTS: { readonly [Type in Command['type']]: Effect<Type> } = {
  leaseGrant: (command, tail) => tail.grant(command),
  leaseRevoke: changesLease,
  leaseExpire: changesLease,
  leaseRetime: (command, tail) => tail.retime(command),
  timedEnd: changesLease,
  timedEnter: (command, tail) => {
    const { holdId, names, leaseId, caller } = command;
    tail.startHold(command);
    // Its entries pass to the hold's lease when they are granted.
    for (const name of names) {
      tail.queues.entered({ space: 'locks', name, leaseId, caller });
      tail.queues.left({ space: 'locks', name, leaseId, caller });
      tail.queues.entered({ space: 'locks', name, leaseId: holdId, caller });
    }
  },
  leaseCheckpoint: executed,
  leaseRenew: executed,
  authIssue: executed,
  authLogin: executed,
  authIssuerKeys: executed,
  authRevoke: executed,
  authRole: executed,
  clusterUpdate: executed,
  queueEnter: (command, { queues }) => queues.entered(command),
  lockEnter: ({ names, leaseId, caller }, { queues }) => {
    for (const name of names) queues.entered({ space: 'locks', name, leaseId, caller });
  },
  queueLeave: (command, { queues }) => void (command.onlyIfWaiting || queues.left(command)),
  lockLeave: (command, { queues }) => void (command.onlyIfWaiting || queues.left({ ...command, space: 'locks' })),
  lockOverrun: (command, { queues }) => queues.left({ ...command, space: 'locks' }),
  queueEvict: ({ space, name }, { queues }) => queues.cleared({ start: `${space}/${name}/`, end: `${space}/${name}0` }),
  put: noteOperation,
  delete: noteOperation,
  transaction: noteOperation,
  schemaChecked: ({ command }, tail) => noteEffect(command, tail),
  compact: none,
  revisionJump: none,
  auditNote: none,
  instanceRegister: none,
  configChange: none,
  configSchema: none,
  configPurge: none,
  configRetention: none,
  readerReport: none,
  rolloutStart: none,
  rolloutReport: none,
  rolloutAnswer: none,
  rolloutAdvance: none,
  rolloutEnd: none,
  checkStart: none,
  syncCommit: none,
  syncStep: none,
  syncPlan: none,
};

const effectOf = <Type extends Command['type']>(type: Type): Effect<Type> => EFFECTS[type];

export function noteEffect(command: Command, tail: Tail): void {
  effectOf(command.type)(command, tail);
}

function noteOperation(operation: Operation, tail: Tail): void {
  if (operation.type === 'delete') tail.queues.cleared(operation.range);
  else if (operation.type === 'transaction')
    for (const each of [...operation.success, ...operation.failure]) noteOperation(each, tail);
  else if (operation.type === 'put' && !operation.keepLease) {
    const { key, leaseId } = operation;
    const isInQueueSpace = key.startsWith('locks/') || key.startsWith('elections/');
    if (!isInQueueSpace) return;
    const id = leaseId && entryIdOfKey(key, leaseId);
    // A key leaves its queue when it gets another lease.
    if (id === null) tail.queues.cleared(singleKey(key));
    else tail.queues.entered(id);
  }
}
