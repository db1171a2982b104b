import { isChangeCommand, type Command, type StateReader } from '@latchkey/state-machine';
import { intendedWrites } from './intended-writes.js';

/** Into how many parts a refused group is split. Each level can wait for a silent reader, so there are few. */
const PARTS = 8;
/** One question about a group says nothing of the states between its writes, so it is kept for larger bursts. */
export const MAX_SINGLY_CHECKED = 8;

type Group = readonly Command[];

const isPlainWrite = (command: Command): boolean =>
  isChangeCommand(command) ? command.type === 'configChange' : command.type !== 'rolloutEnd';

/** Groups neighbouring writes that one question can cover: plain ones, none of which hides the value of another. */
export function jointGroups(reader: StateReader, commands: Group): readonly Group[] {
  const groups: Command[][] = [];
  let written: Set<string> | null = null;
  for (const command of commands) {
    const layers = [...intendedWrites(reader, [command])];
    const keys = new Set(layers.flatMap(([prefix, values]) => Array.from(values.keys(), (name) => prefix + name)));
    if (written !== null && isPlainWrite(command) && keys.isDisjointFrom(written)) {
      groups.at(-1)?.push(command);
      for (const key of keys) written.add(key);
    } else {
      groups.push([command]);
      written = isPlainWrite(command) ? keys : null;
    }
  }
  return groups.flatMap((group) => (group.length > MAX_SINGLY_CHECKED ? [group] : group.map((each) => [each])));
}

export function partsOf(group: Group): readonly Group[] {
  const size = Math.ceil(group.length / PARTS);
  return Array.from({ length: Math.ceil(group.length / size) }, (_, at) => group.slice(at * size, (at + 1) * size));
}
