import type { ApplyContext, ReplicatedState } from './apply/apply-context.js';
import type { Work } from './apply/steps.js';
import type { AuditNote } from './auth/command-types.js';
import type { Need } from './auth/needs.js';
import type { Behaviour } from './migrations/behaviour-flags.js';
import type { ByteSink } from './codec/byte-sink.js';
import type { ByteSource } from './codec/byte-source.js';
import type { Command, CommandOf } from './commands.js';
import type { Outcome } from './outcomes.js';

/**
 * How one type of command is authorized, encoded and executed. Old logs are replayed with this definition, so only
 * `work` may change after a release.
 */
export type CommandDefinition<Type extends Command['type']> = {
  /** The command's first byte in the log. No two commands have the same. */
  readonly tag: number;
  /** The cluster version from which it may be proposed. A new field of an old command needs a new type. */
  readonly since: Behaviour;
  /** What the caller's roles must allow. It never depends on the data. */
  readonly needs: (command: CommandOf<Type>) => readonly Need[];
  /**
   * A note for the audit log. Changes of settings, locks and elections are noted anyway, by the keys that were written.
   */
  readonly audit: ((command: CommandOf<Type>) => AuditNote | null) | null;
  /** Writes what follows the tag. */
  readonly encode: (sink: ByteSink, command: CommandOf<Type>) => void;
  /** @throws MalformedCommandBatch for everything that `encode` could not have written */
  readonly decode: (source: ByteSource) => CommandOf<Type>;
  /** Takes effect as a whole, under at most one revision, or is refused. */
  readonly execute: (context: ApplyContext, command: CommandOf<Type>) => Work<Outcome>;
  /**
   * Estimates how many records the command reads or writes. The estimate only decides whether the entry is applied in
   * steps, so counting may stop above `maxWork`.
   */
  readonly work: (command: CommandOf<Type>, state: ReplicatedState, maxWork: number) => number;
  /** True if no client request translates to the command. Nodes propose such a command without a credential. */
  readonly isHousekeeping?: (command: CommandOf<Type>) => boolean;
};

export type CommandTable<Types extends Command['type']> = { readonly [Type in Types]: CommandDefinition<Type> };
