import type { ProposeOptions, Replica } from '@latchkey/replica';
import {
  BatchGroup,
  encodeCommandBatch,
  versionOfCommand,
  type ApplyResult,
  type Command,
  type CommandBatch,
  type CommandOrigin,
} from '@latchkey/state-machine';
import type { ClusterVersion } from '../upgrade/cluster-version.js';
import { batchWeight } from './batch-weight.js';

const NO_ORIGIN: CommandOrigin = { type: 'none' };
/**
 * The most batches in a group. Their responses are sent in one turn, and this many fit into one share of the scheduler.
 */
export const MAX_GROUP_BATCHES = 128;
/** The weight limit of a group, in the unit of `batchWeight`, which also counts what a command may read. */
const MAX_GROUP_WEIGHT = 64 * 1024;
/** The frequent commands. Others that change sessions, access or roll-outs are rare, and listeners see each entry of them alone. */
const SHARING_COMMANDS = new Set<Command['type']>([
  'put',
  'delete',
  'transaction',
  'queueEnter',
  'queueLeave',
  'lockEnter',
  'lockLeave',
  'timedEnter',
  'timedEnd',
  'leaseRetime',
]);

/** What one batch did. */
export type BatchResult = Pick<ApplyResult, 'outcomes' | 'leaseChanges'>;

type Caller = Pick<ProposeOptions, 'canWait'> & {
  readonly resolve: (result: BatchResult) => void;
  readonly reject: (error: unknown) => void;
};

/** Puts batches of commands into the replicated log, in order. The small ones of a turn share one entry (decision 1). */
export class Proposer {
  private readonly group = new BatchGroup();
  /** One for each batch in the group. */
  private callers: Caller[] = [];
  private groupWeight = 0;

  constructor(
    private readonly replica: () => Pick<Replica<ApplyResult>, 'propose' | 'atNextTurn'>,
    private readonly version: Pick<ClusterVersion, 'current' | 'require'>,
  ) {}

  /** Whether the command needs a newer cluster version than this node has applied. */
  readonly isGated = (command: Command): boolean => versionOfCommand(command) > this.version.current;

  /** Outcomes come in the order of the commands. @throws ReplicaError, or WireError if one is gated */
  propose(
    commands: readonly Command[],
    origin: CommandOrigin = NO_ORIGIN,
    options?: ProposeOptions,
  ): Promise<BatchResult> {
    const gated = commands.find(this.isGated);
    if (gated !== undefined) {
      const raised = this.version.require('this operation', versionOfCommand(gated));
      return raised.then(() => this.propose(commands, origin, options));
    }
    return this.add({ origin, commands }, options);
  }

  private add(batch: CommandBatch, options?: ProposeOptions): Promise<BatchResult> {
    const weight = batch.commands.reduce(addWeight, 0);
    if (this.groupWeight + weight > MAX_GROUP_WEIGHT || this.callers.length === MAX_GROUP_BATCHES) this.flush();
    if (weight > MAX_GROUP_WEIGHT || options?.isCurrent !== undefined || !this.group.add(batch)) {
      this.flush();
      return this.replica().propose(encodeCommandBatch(batch, this.version.current), options);
    }
    this.groupWeight += weight;
    if (this.callers.length === 0) this.replica().atNextTurn(this.flush);
    return new Promise((resolve, reject) => void this.callers.push({ resolve, reject, canWait: options?.canWait }));
  }

  private readonly flush = (): void => {
    const { callers } = this;
    if (callers.length === 0) return;
    this.callers = [];
    this.groupWeight = 0;
    const canWait = callers.every((caller) => caller.canWait !== undefined)
      ? (): boolean => callers.every((caller) => caller.canWait?.() === true)
      : undefined;
    this.replica()
      .propose(this.group.take(this.version.current), { canWait, count: callers.length })
      .then(
        ({ outcomes, outcomesByBatch, leaseChanges }) =>
          callers.forEach(({ resolve }, at) => resolve({ outcomes: outcomesByBatch?.[at] ?? outcomes, leaseChanges })),
        (error: unknown) => callers.forEach(({ reject }) => reject(error)),
      );
  };
}

/** A whole fleet may start or reject a change at once. Ending a report visits all roll-outs, which its weight leaves out. */
const sharesEntry = (command: Command): boolean =>
  command.type === 'readerReport' ? command.report !== null : SHARING_COMMANDS.has(command.type);

const addWeight = (sum: number, command: Command): number =>
  sharesEntry(command) ? sum + batchWeight(command) : Infinity;
