import { Unfinished } from '../apply/steps.js';
import { readNeed, writeNeed } from '../auth/needs.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import {
  decodeChoice,
  decodeFlag,
  decodeList,
  decodeNames,
  encodeNames,
  encodePresence,
  NAME_LENGTH,
  TEXT_LENGTH,
} from '../codec/fields.js';
import type { CommandDefinition, CommandTable } from '../command-definition.js';
import { decodeChange, encodeChange } from '../config/change-codec.js';
import { namespacePrefixOf } from '../config/command-types.js';
import { prefixRange } from '../mvcc/key-range.js';
import { decodePlan, decodeValue, encodePlan } from '../rollouts/rollout-codec.js';
import { executeJointPlan } from '../rollouts/start.js';
import { STAMP, STEP } from './claims.js';
import { MARK_ACTIONS, type SyncCommitCommand, type SyncedNamespace, type SyncStepCommand } from './command-types.js';
import { executeSyncCommit } from './execute.js';

const COMMIT: CommandDefinition<'syncCommit'> = {
  tag: 62,
  since: BEHAVIOURS.sources,
  needs: ({ namespaces }) =>
    namespaces.flatMap(({ prefix }) => [writeNeed(prefixRange(prefix)), readNeed(prefixRange(prefix))]),
  audit: null,
  encode: (sink, command) => {
    encodeChange(sink, command);
    for (const { stamp = null } of command.writes) if (encodePresence(sink, stamp)) STAMP.encode(sink, stamp);
    sink.text(command.source);
    sink.text(command.formerSource);
    sink.varint(command.namespaces.length);
    for (const namespace of command.namespaces) encodeNamespace(sink, namespace);
    encodeNames(sink, command.layers);
    sink.varint(command.checkedRevision);
    if (encodePresence(sink, command.rollout)) encodePlan(sink, command.rollout);
    const { checkTimeoutMs = null } = command;
    if (encodePresence(sink, checkTimeoutMs)) sink.varint(checkTimeoutMs);
  },
  decode: (source) => {
    const change = decodeChange(source);
    return {
      ...change,
      type: 'syncCommit',
      writes: change.writes.map((write) => (decodeFlag(source) ? { stamp: STAMP.decode(source), ...write } : write)),
      source: source.text(NAME_LENGTH),
      formerSource: source.text(NAME_LENGTH),
      namespaces: decodeList(source, decodeNamespace),
      layers: decodeNames(source),
      checkedRevision: source.varint(),
      rollout: decodeFlag(source) ? decodePlan(source) : null,
      ...(decodeFlag(source) && { checkTimeoutMs: source.varint() }),
    };
  },
  execute: (context, command) => new Unfinished(executeSyncCommit(context, command)),
  work: () => Infinity,
};

export const SYNC_COMMANDS: CommandTable<'syncCommit' | 'syncStep' | 'syncPlan'> = {
  syncCommit: COMMIT,
  syncStep: {
    tag: 68,
    since: BEHAVIOURS.syncSteps,
    needs: (command) => COMMIT.needs(asCommit(command)),
    audit: null,
    encode: (sink, command) => {
      COMMIT.encode(sink, asCommit(command));
      STEP.encode(sink, command.step);
    },
    decode: (source) => ({ ...COMMIT.decode(source), type: 'syncStep', step: STEP.decode(source) }),
    execute: (context, command) => new Unfinished(executeSyncCommit(context, asCommit(command), command.step)),
    work: () => Infinity,
  },
  syncPlan: {
    tag: 63,
    since: BEHAVIOURS.sources,
    needs: ({ prefix, writes }) =>
      Array.from(new Set(writes.map(({ name }) => namespacePrefixOf(prefix + name))), (each) => ({
        permission: 'plan',
        range: prefixRange(each),
      })),
    audit: null,
    encode: (sink, command) => {
      encodeChange(sink, command);
      encodePlan(sink, command.plan);
      encodeNames(sink, command.stack);
    },
    decode: (source) => ({
      ...decodeChange(source),
      type: 'syncPlan',
      plan: decodePlan(source),
      stack: decodeNames(source),
    }),
    execute: (context, command) => new Unfinished(executeJointPlan(context, command)),
    work: () => Infinity,
  },
};

const asCommit = (command: SyncStepCommand): SyncCommitCommand => ({ ...command, type: 'syncCommit' });

function encodeNamespace(sink: ByteSink, { prefix, fileName, comment, serial, marks }: SyncedNamespace): void {
  for (const text of [prefix, fileName, comment]) sink.text(text);
  sink.varint(serial);
  sink.varint(marks.length);
  for (const { name, action, stamp, base } of marks) {
    sink.text(name);
    sink.byte(MARK_ACTIONS.indexOf(action));
    STAMP.encode(sink, stamp);
    if (encodePresence(sink, base)) sink.bytes(base);
  }
}

const decodeNamespace = (source: ByteSource): SyncedNamespace => ({
  prefix: source.text(NAME_LENGTH),
  fileName: source.text(NAME_LENGTH),
  comment: source.text(TEXT_LENGTH),
  serial: source.varint(),
  marks: decodeList(source, () => ({
    name: source.text(NAME_LENGTH),
    action: decodeChoice(source, MARK_ACTIONS),
    stamp: STAMP.decode(source),
    base: decodeValue(source),
  })),
});
