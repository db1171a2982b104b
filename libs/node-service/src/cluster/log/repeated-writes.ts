import {
  decodeEntry,
  encodeCommandBatch,
  isBehaviour,
  versionOfCommand,
  type Command,
  type CommandOrigin,
  type StateMachine,
} from '@latchkey/state-machine';

/**
 * Takes the place of a write that its session has sent before, and gets the outcome that the session remembers. Some
 * refusals are not remembered: it is then refused as SCHEMA_CHANGED, which has the write sent again. It needs no permission.
 */
const STAND_IN: Command = {
  type: 'schemaChecked',
  schemaRevision: Number.MAX_SAFE_INTEGER,
  verdict: 'invalid',
  command: { type: 'transaction', comparisons: [], success: [], failure: [] },
};

/** Returns the node's `ReplicaOptions.withoutRepeats`. */
export function repeatedWrites(
  machine: Pick<StateMachine, 'hasExecuted'>,
): (command: Uint8Array, unapplied: readonly Uint8Array[]) => Uint8Array | null {
  const origins = new WeakMap<Uint8Array, readonly (CommandOrigin | undefined)[]>();
  const originsOf = (command: Uint8Array): readonly (CommandOrigin | undefined)[] => {
    const found = origins.get(command) ?? decodeEntry(command).map((batch) => batch?.origin);
    origins.set(command, found);
    return found;
  };

  return (command, unapplied) => {
    const [behaviour] = command;
    const [origin, ...others] = originsOf(command);
    if (origin?.type !== 'session' || others.length > 0) return null;
    if (!isBehaviour(behaviour) || behaviour < versionOfCommand(STAND_IN)) return null;
    const logged = new Set(
      unapplied
        .flatMap(originsOf)
        .flatMap((each) => (each?.type === 'session' && each.leaseId === origin.leaseId ? each.sequences : [])),
    );
    const isRepeat = origin.sequences.map((each) => logged.has(each) || machine.hasExecuted(origin.leaseId, each));
    if (!isRepeat.includes(true)) return null;
    const commands = decodeEntry(command)[0]?.commands.map((each, at) => (isRepeat[at] === true ? STAND_IN : each));
    const shorter = commands && encodeCommandBatch({ origin, commands }, behaviour);
    return shorter !== undefined && shorter.byteLength < command.byteLength ? shorter : null;
  };
}
