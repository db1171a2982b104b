import type { ErrorBody } from '@latchkey/contracts';
import type { ProposeOptions } from '@latchkey/replica';
import { andThen } from '@latchkey/scheduler';
import {
  isChangeCommand,
  key,
  settingValuesOf,
  type Command,
  type CommandOrigin,
  type Outcome,
  type Refusal,
  type StateReader,
  type ValueCommand,
} from '@latchkey/state-machine';
import type { BatchResult, Proposer } from '../../cluster/log/proposer.js';
import { textOfBytes } from '../../wire/key-text.js';
import { errorBodyOfRefusal, errorBodyOfReplica, WireError, type ExplainedRefusal } from '../../wire/wire-error.js';
import type { SchemaChecker } from './schema-checker.js';
import { withinNamespace, type SchemaFindings } from '../settings/schema-findings.js';
import type { SessionOrder } from './session-order.js';
import type { SecretWrites } from '../secrets/secret-writes.js';
import { changeCommandOf, skippedCheckOf } from '../settings/config-command.js';
import type { ConcurrentWrites } from '../write-check/concurrent-writes.js';
import type { AfterEarlier } from '../write-check/dependent-writes.js';
import { maySetOrDelete } from '../write-check/intended-writes.js';
import type { WriteCheck } from '../write-check/write-check.js';
import { sweepsSettings } from '../secrets/secret-puts.js';

type Parts = {
  readonly proposer: Proposer;
  readonly reader: StateReader;
  readonly readBarrier: () => Promise<unknown>;
  readonly checker: SchemaChecker;
  readonly secrets: SecretWrites;
  readonly order: SessionOrder;
  readonly writeCheck: Pick<WriteCheck, 'refusals'>;
  readonly concurrent: Pick<ConcurrentWrites, 'optionsOf' | 'ended'>;
  readonly auditForce: (command: Command, origin: CommandOrigin, written: string) => Promise<void>;
};
/** One item for each command. `checked` is what goes into the log. */
type Validated = {
  readonly prepared: readonly (Command | WireError)[];
  readonly checks: readonly SchemaFindings[];
  readonly checked: readonly Command[];
};

/** How often a write is tried while its schemas or the leader keep changing between validation and apply. */
const MAX_ATTEMPTS = 8;
const NO_ORIGIN: CommandOrigin = { type: 'none' };
const NO_CHANGE = changeCommandOf({ namespace: '', changes: [] });

/**
 * A stand-in that is proposed as invalid in place of a write that must stay out of the log, because the session may
 * know the outcome of an earlier attempt. It names a key of that write, so that it needs no other permission.
 */
function withheld(command: Command | undefined): ValueCommand {
  const [first] = command === undefined ? [] : settingValuesOf(command);
  return { ...NO_CHANGE, prefix: first?.key ?? (command?.type === 'delete' ? command.range.start : NO_CHANGE.prefix) };
}

/** Only a command that may write a value can carry a verdict, so a deletion becomes a transaction. */
function asValueCommand(command: Command): ValueCommand {
  if (command.type === 'delete') return { type: 'transaction', comparisons: [], success: [command], failure: [] };
  if (command.type === 'rolloutEnd') return { ...NO_CHANGE, prefix: command.prefix };
  return command.type === 'transaction' || writesSettings(command) ? command : NO_CHANGE;
}

type Written = Extract<Outcome, { readonly type: 'configChanged' | 'rolloutChanged' }>;

const writtenAs = (outcome: Written): string =>
  outcome.type === 'configChanged' ? `revision ${outcome.revision}` : `roll-out ${outcome.id}`;

const isWritten = (command: Command, outcome: Outcome): outcome is Written =>
  outcome.type === 'configChanged'
    ? outcome.count > 0
    : outcome.type === 'rolloutChanged' &&
      outcome.id > 0 &&
      command.type !== 'syncPlan' &&
      !('isPlan' in command && command.isPlan);

const writesSettings = (command: Command): command is ValueCommand =>
  isChangeCommand(command) || settingValuesOf(command).length > 0;

/**
 * Validates every write under `config/`, whichever operation it came by, and proposes it with the verdict. An invalid write is proposed
 * too: only the log knows whether it repeats one that was applied before, and whether this node's schemas are current.
 * Secrets are encrypted before that, and a valid write must then pass the `WriteCheck`.
 */
export class ValidatingProposer {
  private readonly proposer: Proposer;
  private readonly reader: StateReader;
  private readonly order: SessionOrder;

  constructor(private readonly parts: Parts) {
    ({ proposer: this.proposer, reader: this.reader, order: this.order } = parts);
  }

  isGated(command: Command): boolean {
    return this.proposer.isGated(command);
  }

  /** See `Proposer.propose`. */
  propose(
    commands: readonly Command[],
    origin: CommandOrigin = NO_ORIGIN,
    options?: ProposeOptions,
    afterEarlier?: AfterEarlier,
  ): Promise<BatchResult> {
    if (commands.some(maySetOrDelete) || commands.some(sweepsSettings))
      return this.attempt(commands, origin, MAX_ATTEMPTS, afterEarlier);
    // A client that closes revokes its session, which must not overtake the writes that it has sent.
    const [first] = commands;
    const session = first?.type === 'leaseRevoke' ? first.leaseId : origin.type === 'session' ? origin.leaseId : null;
    return session !== null && this.order.isHeld(session)
      ? this.order.inTurn(session, null, () => this.proposer.propose(commands, origin, options))
      : this.proposer.propose(commands, origin, options);
  }

  /** Fails as the write would for its schemas and secrets, and proposes nothing. @throws WireError */
  async rehearse(command: Command): Promise<void> {
    const [check] = (await this.validate([command], NO_ORIGIN)).checks;
    if (check?.verdict === 'invalid') throw new WireError(check.error());
  }

  private validate(commands: readonly Command[], origin: CommandOrigin): Validated | Promise<Validated> {
    return andThen(this.parts.secrets.prepare(commands, origin), (prepared) => {
      if (origin.type !== 'session' && prepared.length === 1 && prepared[0] instanceof WireError) throw prepared[0];
      const schemaRevision = this.reader.configSchemas.revision;
      const lists = prepared.map((each) => (each instanceof WireError ? [] : settingValuesOf(each)));
      return andThen(this.parts.checker.check(lists), (checks) => {
        const checked = prepared.map((command, index): Command => {
          if (command instanceof WireError)
            return { type: 'schemaChecked', schemaRevision, verdict: 'invalid', command: withheld(commands[index]) };
          const verdict = checks[index]?.verdict ?? null;
          return verdict !== null && writesSettings(command)
            ? { type: 'schemaChecked', schemaRevision, verdict, command }
            : command;
        });
        return { prepared, checks, checked };
      });
    });
  }

  /** Marks the writes that the `WriteCheck` refuses as invalid. The log then tells a repeat of one that was stored. */
  private reviewed(validated: Validated, origin: CommandOrigin, proposal: object): Validated | Promise<Validated> {
    const { prepared, checks, checked } = validated;
    const valid = prepared.map((each, at) =>
      each instanceof WireError || checks[at]?.verdict === 'invalid' ? null : each,
    );
    return andThen(this.parts.writeCheck.refusals(valid, origin, proposal), (refusals) => {
      const [first = null] = refusals;
      if (refusals.every((each) => each === null)) return validated;
      if (origin.type === 'none' && prepared.length === 1 && first !== null) throw first;
      const schemaRevision = this.reader.configSchemas.revision;
      return {
        checks,
        prepared: prepared.map((each, at) => refusals[at] ?? each),
        checked: checked.map((each, at): Command => {
          const command = valid[at];
          if (!refusals[at] || !command) return each;
          return { type: 'schemaChecked', schemaRevision, verdict: 'invalid', command: asValueCommand(command) };
        }),
      };
    });
  }

  private async attempt(
    commands: readonly Command[],
    origin: CommandOrigin,
    attemptsLeft: number,
    afterEarlier?: AfterEarlier,
  ): Promise<BatchResult> {
    // A lagging node may lack a secret. `apply` would refuse the plain value too, but only once it is in every store.
    const caughtUp = this.parts.readBarrier();
    const validate = (): Validated | Promise<Validated> => this.validate(commands, origin);
    const validating = caughtUp
      .then(() => afterEarlier?.()?.then(this.parts.readBarrier).then(validate) ?? validate())
      .then((validated) => this.reviewed(validated, origin, commands));
    const { concurrent } = this.parts;
    const propose = ({ checked }: Validated): Promise<BatchResult> =>
      this.proposer.propose(checked, origin, concurrent.optionsOf(commands));
    let result: BatchResult;
    try {
      result = await (origin.type === 'session'
        ? this.order.inTurn(origin.leaseId, validating, propose, { caughtUp, isRepeat: attemptsLeft < MAX_ATTEMPTS })
        : validating.then(propose));
    } catch (failure) {
      const isOutdated = concurrent.ended(commands, failure);
      if (isOutdated && attemptsLeft > 1) return this.attempt(commands, origin, attemptsLeft - 1);
      throw failure;
    }
    concurrent.ended(commands);
    const { prepared, checks } = await validating;
    const outcomes = result.outcomes.map((outcome, index): Outcome | ExplainedRefusal =>
      outcome.type === 'refused'
        ? { ...outcome, error: this.explain(outcome, prepared[index], checks[index]) }
        : outcome,
    );
    for (const [index, outcome] of outcomes.entries()) {
      const command = commands[index];
      if (command !== undefined && skippedCheckOf(command) === 'forced' && isWritten(command, outcome))
        await this.parts.auditForce(command, origin, writtenAs(outcome));
    }
    const isStale = outcomes.map((outcome) => outcome.type === 'refused' && outcome.code === 'SCHEMA_CHANGED');
    if (attemptsLeft === 1 || !isStale.includes(true)) return { ...result, outcomes };
    const staleOf = <Item>(items: readonly Item[]): Item[] => items.filter((_, index) => isStale[index] === true);
    const staleOrigin =
      origin.type === 'session'
        ? { ...origin, sequences: staleOf(origin.sequences), follows: origin.follows && staleOf(origin.follows) }
        : origin;
    const retried = await this.attempt(staleOf(commands), staleOrigin, attemptsLeft - 1).then(
      (again) => [...again.outcomes],
      // The other commands have been applied, and keep their outcomes.
      (failure: unknown) => {
        const error = errorBodyOfReplica(failure);
        if (error === null) throw failure;
        return staleOf(outcomes).map((outcome) => ({ ...outcome, error }));
      },
    );
    return {
      ...result,
      outcomes: outcomes.map((outcome, index) => (isStale[index] === true ? (retried.shift() ?? outcome) : outcome)),
    };
  }

  /**
   * Builds a detailed error, because the replicated refusal holds only a code. Undefined where there is nothing to add.
   */
  private explain(
    refusal: Refusal,
    command: Command | WireError | undefined,
    check: SchemaFindings | undefined,
  ): ErrorBody | undefined {
    if (command instanceof WireError) return refusal.code === 'SCHEMA_VIOLATION' ? command.body : undefined;
    if (refusal.code === 'SCHEMA_VIOLATION' && check?.verdict === 'invalid') return check.error();
    if (!isChangeCommand(command)) return undefined;
    const { prefix, writes, lock } = command;
    const body = errorBodyOfRefusal(refusal);
    if (refusal.code === 'LOCK_NOT_HELD' && lock !== null)
      return {
        ...body,
        message: `lock ${textOfBytes(lock.name)} is not held with fencing token ${lock.fencingToken}; nothing was written`,
      };
    if (refusal.code !== 'REVISION_MISMATCH') return undefined;
    for (const { name, expectedModRevision } of writes) {
      const currentRevision = this.reader.get(key(prefix + name))?.modRevision ?? 0;
      if (expectedModRevision === null || expectedModRevision === currentRevision) continue;
      const setting = withinNamespace(prefix + name);
      const message = `${setting} is at revision ${currentRevision}, not ${expectedModRevision}; nothing was written`;
      return { ...body, message, details: { key: setting, currentRevision } };
    }
    return undefined;
  }
}
