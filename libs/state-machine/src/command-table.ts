import { AUTH_COMMANDS } from './auth/commands.js';
import type { Need } from './auth/needs.js';
import { BEHAVIOURS, type Behaviour } from './migrations/behaviour-flags.js';
import { CLUSTER_COMMANDS } from './cluster/commands.js';
import type { ByteSink } from './codec/byte-sink.js';
import { MalformedCommandBatch, type ByteSource } from './codec/byte-source.js';
import type { CommandDefinition, CommandTable } from './command-definition.js';
import { isChangeCommand, type Command } from './commands.js';
import { CONFIG_COMMANDS } from './config/commands.js';
import { INSTANCE_COMMANDS } from './instances/commands.js';
import { invariant } from './invariant.js';
import { KV_COMMANDS } from './kv/commands.js';
import { OPERATION_TAGS } from './kv/operation-codec.js';
import { LEASE_COMMANDS } from './leases/commands.js';
import { LOCK_COMMANDS } from './locks/commands.js';
import { ROLLOUT_COMMANDS } from './rollouts/commands.js';
import { SYNC_COMMANDS } from './sync/commands.js';
import { FIRST_MAX_LOCK_NAMES } from './locks/command-types.js';

export const COMMANDS: CommandTable<Command['type']> = {
  ...KV_COMMANDS,
  ...LEASE_COMMANDS,
  ...INSTANCE_COMMANDS,
  ...ROLLOUT_COMMANDS,
  ...LOCK_COMMANDS,
  ...CONFIG_COMMANDS,
  ...SYNC_COMMANDS,
  ...AUTH_COMMANDS,
  ...CLUSTER_COMMANDS,
};

/** By tag; unused tags are holes. */
const DECODERS: ((source: ByteSource) => Command)[] = [];
for (const { tag, decode } of Object.values(COMMANDS)) {
  invariant(DECODERS[tag] === undefined && tag !== OPERATION_TAGS.range, `the command tag ${tag} is given twice`);
  DECODERS[tag] = decode;
}

export const definitionOf = <Type extends Command['type']>(type: Type): CommandDefinition<Type> => COMMANDS[type];

export const needsOfCommand = (command: Command): readonly Need[] => definitionOf(command.type).needs(command);

/** The cluster version from which a command may be proposed. */
export function versionOfCommand(command: Command): Behaviour {
  if (command.type === 'schemaChecked' && isChangeCommand(command.command)) return versionOfCommand(command.command);
  if (command.type === 'authRole' && command.grants.some(({ resource }) => resource === 'key-tree'))
    return BEHAVIOURS.release2;
  if (command.type === 'authRole' && command.grants.some(({ permission }) => permission === 'plan'))
    return BEHAVIOURS.plans;
  if (command.type === 'lockEnter' && command.names.length > FIRST_MAX_LOCK_NAMES) return BEHAVIOURS.timedLocks;
  return COMMANDS[command.type].since;
}

export function encodeCommand(sink: ByteSink, command: Command): void {
  const { tag, encode } = definitionOf(command.type);
  sink.byte(tag);
  encode(sink, command);
}

/** @throws MalformedCommandBatch */
export function decodeCommand(source: ByteSource): Command {
  const tag = source.byte();
  const decode = DECODERS[tag];
  if (decode === undefined) throw new MalformedCommandBatch(`unknown command: ${tag}`);
  return decode(source);
}
