import {
  CONFIG_PREFIX,
  holds,
  isChangeCommand,
  isSingleKey,
  key as toKey,
  namespacePrefixOf,
  runningWithId,
  type Command,
  type Key,
  type Operation,
  type RangeQuery,
  type StateReader,
} from '@latchkey/state-machine';

/** Values by the prefix of their namespace, and then by name. Null deletes. */
export type Layers = ReadonlyMap<string, ReadonlyMap<string, Uint8Array | null>>;

type Write = readonly [key: string, value: Uint8Array | null];

/** Whether a command may change a setting. It is asked of every write, so it must be cheap. */
export function maySetOrDelete(command: Command | Operation): boolean {
  if (command.type === 'put') return command.key.startsWith(CONFIG_PREFIX);
  if (command.type === 'delete') return command.range.start.startsWith(CONFIG_PREFIX);
  if (command.type === 'transaction') return [...command.success, ...command.failure].some(maySetOrDelete);
  return command.type === 'rolloutEnd' ? command.promotes : isChangeCommand(command);
}

/** What commands would write to the present settings. One whose condition does not hold writes nothing. */
export function intendedWrites(reader: StateReader, commands: readonly Command[]): Layers {
  const layers = new Map<string, Map<string, Uint8Array | null>>();
  for (const [key, value] of commands.flatMap((command) => writesOf(reader, command))) {
    const prefix = key.startsWith(CONFIG_PREFIX) ? namespacePrefixOf(key) : '';
    if (prefix !== '') layers.set(prefix, (layers.get(prefix) ?? new Map()).set(key.slice(prefix.length), value));
  }
  return layers;
}

function writesOf(reader: StateReader, command: Command | Operation): readonly Write[] {
  const keys = {
    get: (key: Key) => reader.get(key),
    rangeNow: (query: Omit<RangeQuery, 'revision'>) => reader.range({ ...query, revision: null }),
  };
  const isAt = (key: string, revision: number | null): boolean =>
    revision === null || revision === (reader.get(toKey(key))?.modRevision ?? 0);
  if (!maySetOrDelete(command)) return [];
  if (command.type === 'put')
    return !command.keepValue && isAt(command.key, command.expectedModRevision) ? [[command.key, command.value]] : [];
  if (command.type === 'delete') {
    const { range, expectedModRevision } = command;
    if (isSingleKey(range) && !isAt(range.start, expectedModRevision)) return [];
    return keys.rangeNow({ range, limit: 0, keysOnly: false }).records.map(({ key }) => [key, null]);
  }
  if (command.type === 'transaction') {
    const branch = command.comparisons.every((each) => holds(keys, each)) ? command.success : command.failure;
    return branch.flatMap((each) => writesOf(reader, each));
  }
  if (command.type === 'rolloutEnd') {
    const running = runningWithId(reader.rollouts, command.id);
    // `apply` refuses these.
    if (running?.rollout.prefix !== command.prefix || running.rollout.phase === 'check') return [];
    return Array.from(running.candidate, ([name, value]) => [command.prefix + name, value]);
  }
  if (!isChangeCommand(command)) return [];
  const { prefix, writes } = command;
  return writes.every(({ name, expectedModRevision }) => isAt(prefix + name, expectedModRevision))
    ? writes.map(({ name, value }) => [prefix + name, value])
    : [];
}
