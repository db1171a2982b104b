import { Unfinished } from '../apply/steps.js';
import { SETTING_KEY } from '../auth/audit-trail.js';
import type { AuditNote } from '../auth/command-types.js';
import { readNeed, writeNeed } from '../auth/needs.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { MalformedCommandBatch, type ByteSource } from '../codec/byte-source.js';
import { decodeChoice, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';
import type { CommandDefinition, CommandTable } from '../command-definition.js';
import type { ValueCommand } from '../commands.js';
import { KV_COMMANDS } from '../kv/commands.js';
import { prefixRange } from '../mvcc/key-range.js';
import { SCHEMA_STEPS, SCHEMA_VERDICTS, type ConfigCommand, type ConfigSchemaCommand } from './command-types.js';
import { ROLLOUT_COMMANDS } from '../rollouts/commands.js';
import { decodeChange, encodeChange } from './change-codec.js';
import { executeConfigChange, executeHistoryTrim, needsOfChange } from './config-change.js';
import { executeConfigSchema } from './schema-guard.js';
import { SYNC_COMMANDS } from '../sync/commands.js';

export const CONFIG_COMMANDS: CommandTable<ConfigCommand['type'] | 'schemaChecked'> = {
  configChange: {
    tag: 48,
    since: BEHAVIOURS.clusterVersion,
    needs: needsOfChange,
    audit: null,
    encode: encodeChange,
    decode: decodeChange,
    execute: (context, command) => new Unfinished(executeConfigChange(context, command)),
    work: ({ basis, writes }) => (basis === null ? 1 + writes.length : Infinity),
  },
  // `enforceSchemas` has acted on the verdict before this executes.
  schemaChecked: {
    tag: 49,
    since: BEHAVIOURS.clusterVersion,
    needs: ({ command }) => wrapped(command.type).needs(command),
    audit: null,
    encode: (sink, { schemaRevision, verdict, command }) => {
      sink.varint(schemaRevision);
      sink.byte(SCHEMA_VERDICTS.indexOf(verdict));
      sink.byte(wrapped(command.type).tag);
      wrapped(command.type).encode(sink, command);
    },
    decode: (source) => ({
      type: 'schemaChecked',
      schemaRevision: source.varint(),
      verdict: decodeChoice(source, SCHEMA_VERDICTS),
      command: decodeWrapped(source),
    }),
    execute: (context, { command }) => wrapped(command.type).execute(context, command),
    work: ({ command }, state, maxWork) => wrapped(command.type).work(command, state, maxWork),
  },
  configSchema: {
    tag: 50,
    since: BEHAVIOURS.clusterVersion,
    needs: ({ prefix }) => [writeNeed(prefixRange(prefix)), readNeed(prefixRange(prefix))],
    audit: schemaNote,
    encode: (sink, { step, prefix, schema, candidateRevision }) => {
      sink.byte(SCHEMA_STEPS.indexOf(step));
      sink.text(prefix);
      sink.text(schema);
      sink.varint(candidateRevision);
    },
    decode: (source) => ({
      type: 'configSchema',
      step: decodeChoice(source, SCHEMA_STEPS),
      prefix: source.text(NAME_LENGTH),
      schema: source.text(TEXT_LENGTH),
      candidateRevision: source.varint(),
    }),
    execute: executeConfigSchema,
    work: () => 1,
  },
  configPurge: {
    tag: 51,
    since: BEHAVIOURS.clusterVersion,
    needs: ({ prefix }) => [writeNeed(prefixRange(prefix))],
    audit: ({ prefix, name }) => ({ action: 'config.purge', target: namespaceOf(prefix), detail: name }),
    encode: (sink, { prefix, name }) => {
      sink.text(prefix);
      sink.text(name);
    },
    decode: (source) => ({ type: 'configPurge', prefix: source.text(NAME_LENGTH), name: source.text(NAME_LENGTH) }),
    execute: (context, command) => new Unfinished(executeHistoryTrim(context, command)),
    work: () => Infinity,
  },
  configRetention: {
    tag: 52,
    since: BEHAVIOURS.clusterVersion,
    needs: ({ prefix }) => [writeNeed(prefixRange(prefix))],
    audit: ({ prefix, keptVersions }) => ({
      action: 'config.retention',
      target: namespaceOf(prefix),
      detail: `${keptVersions} versions`,
    }),
    encode: (sink, { prefix, keptVersions }) => {
      sink.text(prefix);
      sink.varint(keptVersions);
    },
    decode: (source) => ({ type: 'configRetention', prefix: source.text(NAME_LENGTH), keptVersions: source.varint() }),
    execute: (context, command) => new Unfinished(executeHistoryTrim(context, command)),
    work: () => Infinity,
  },
};

/** What `schemaChecked` may wrap. */
const VALUE_COMMANDS: CommandTable<ValueCommand['type']> = {
  put: KV_COMMANDS.put,
  transaction: KV_COMMANDS.transaction,
  configChange: CONFIG_COMMANDS.configChange,
  rolloutStart: ROLLOUT_COMMANDS.rolloutStart,
  checkStart: ROLLOUT_COMMANDS.checkStart,
  ...SYNC_COMMANDS,
};

const wrapped = <Type extends ValueCommand['type']>(type: Type): CommandDefinition<Type> => VALUE_COMMANDS[type];

function decodeWrapped(source: ByteSource): ValueCommand {
  const tag = source.byte();
  const definition = Object.values(VALUE_COMMANDS).find((each) => each.tag === tag);
  if (definition === undefined) throw new MalformedCommandBatch(`the command ${tag} writes no value to check`);
  return definition.decode(source);
}

const namespaceOf = (prefix: string): string => SETTING_KEY.exec(prefix)?.[1] ?? '';

function schemaNote({ step, prefix }: ConfigSchemaCommand): AuditNote | null {
  if (step === 'announce' || step === 'withdraw') return null;
  const [, target = '', within = ''] = SETTING_KEY.exec(prefix) ?? [];
  return { action: 'config.schema', target, detail: `${step === 'remove' ? 'remove' : 'set'} ${within}*` };
}
