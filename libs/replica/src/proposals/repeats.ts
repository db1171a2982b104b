import type { LogEntry, LogIndex } from '@latchkey/raft';
import type { ReplicaOptions } from '../replica-api.js';
import { commandOf, withCommand } from './proposal-envelope.js';

/** A second copy of a smaller proposal costs less than half a second at 1 Mbit/s, and they are too many to examine. */
const MIN_EXAMINED_BYTES = 64 * 1024;
/** A client sends its unanswered requests again all at once, so a large proposal can repeat many smaller entries. */
const MIN_NOTED_BYTES = 1024;

export const isLarge = (envelope: Uint8Array): boolean => envelope.byteLength >= MIN_EXAMINED_BYTES;

/** Keeps a large command from crossing the links again when the log has it already. See `ReplicaOptions.withoutRepeats`. */
export class Repeats {
  private readonly unapplied: { readonly index: LogIndex; readonly data: Uint8Array }[] = [];
  private readonly commands = new WeakMap<Uint8Array, Uint8Array>();

  constructor(
    private readonly withoutRepeats: ReplicaOptions<unknown>['withoutRepeats'],
    private readonly applier: { readonly appliedIndex: LogIndex },
  ) {}

  /** Call with all entries that the log gains. They replace those from the first one's index on. */
  appended(entries: readonly LogEntry[]): void {
    const { unapplied } = this;
    const firstIndex = entries[0]?.index ?? Infinity;
    while (unapplied.length > 0 && (unapplied.at(-1)?.index ?? 0) >= firstIndex) unapplied.pop();
    for (const entry of entries)
      if (entry.type === 'command' && entry.data.byteLength >= MIN_NOTED_BYTES) unapplied.push(entry);
    this.forgetApplied();
  }

  /** Returns what to send or to append for a large envelope. @param ahead the envelopes on their way to the log before it */
  shortened(envelope: Uint8Array, ahead: readonly Uint8Array[]): Uint8Array {
    this.forgetApplied();
    const earlier = [...this.unapplied.map(({ data }) => data), ...ahead]
      .filter(({ byteLength }) => byteLength >= MIN_NOTED_BYTES)
      .map((each) => this.commandOf(each));
    const shorter = this.withoutRepeats?.(this.commandOf(envelope), earlier) ?? null;
    return shorter === null ? envelope : withCommand(envelope, shorter);
  }

  private forgetApplied(): void {
    const { unapplied } = this;
    while (unapplied.length > 0 && (unapplied[0]?.index ?? 0) <= this.applier.appliedIndex) unapplied.shift();
  }

  private commandOf(envelope: Uint8Array): Uint8Array {
    const command = this.commands.get(envelope) ?? commandOf(envelope);
    this.commands.set(envelope, command);
    return command;
  }
}
