import { Unfinished } from '../apply/steps.js';
import { ADMIN_ONLY, leaseNeed, readNeed, writeNeed } from '../auth/needs.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { ByteSink } from '../codec/byte-sink.js';
import type { ByteSource } from '../codec/byte-source.js';
import { decodeChoice, decodeFlag, decodeList, encodePresence, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';
import type { CommandTable } from '../command-definition.js';
import type { CommandOf } from '../commands.js';
import { decodeChange, encodeChange } from '../config/change-codec.js';
import { needsOfChange } from '../config/config-change.js';
import { prefixRange } from '../mvcc/key-range.js';
import { ROLLOUT_VERDICTS, type RolloutCommand } from './command-types.js';
import { executeAdvance, executeEnd, executeReaderReport, executeRolloutReport } from './execute.js';
import { rangesOfPath } from './reader-view.js';
import { decodeReport, encodeReport } from './readers.js';
import { decodeFindings, decodePlan, encodeFindings, encodePlan } from './rollout-codec.js';
import { executeStart } from './start.js';

type Verdict = Omit<CommandOf<'rolloutReport'>, 'type'>;

function encodeVerdict(sink: ByteSink, { leaseId, id, verdict, reason }: Verdict): void {
  sink.leaseId(leaseId);
  sink.varint(id);
  sink.byte(ROLLOUT_VERDICTS.indexOf(verdict));
  sink.text(reason);
}

const decodeVerdict = (source: ByteSource): Verdict => ({
  leaseId: source.leaseId(),
  id: source.varint(),
  verdict: decodeChoice(source, ROLLOUT_VERDICTS),
  reason: source.text(TEXT_LENGTH),
});

/** `audit` is null for these commands: they write their own audit notes, which include the roll-out's id. */
export const ROLLOUT_COMMANDS: CommandTable<RolloutCommand['type']> = {
  readerReport: {
    tag: 55,
    since: BEHAVIOURS.fleet,
    needs: ({ leaseId, report }) => [
      leaseNeed(leaseId),
      ...(report?.prefixes.flatMap((prefix) => rangesOfPath(prefix, report.path).map(readNeed)) ?? []),
    ],
    audit: null,
    encode: (sink, { leaseId, readerId, report }) => {
      sink.leaseId(leaseId);
      sink.varint(readerId);
      if (encodePresence(sink, report)) encodeReport(sink, report);
    },
    decode: (source) => ({
      type: 'readerReport',
      leaseId: source.leaseId(),
      readerId: source.varint(),
      report: decodeFlag(source) ? decodeReport(source) : null,
    }),
    execute: executeReaderReport,
    work: ({ report }, { rollouts }) => (report === null ? 1 + rollouts.partCount : 1),
  },
  rolloutStart: {
    tag: 56,
    since: BEHAVIOURS.fleet,
    // Needs read access too, because the instances' verdicts reveal information about the stored settings.
    needs: (command) => [...needsOfChange(command), readNeed(prefixRange(command.prefix))],
    audit: null,
    encode: (sink, command) => {
      encodeChange(sink, command);
      encodePlan(sink, command.plan);
    },
    decode: (source) => ({ ...decodeChange(source), type: 'rolloutStart', plan: decodePlan(source) }),
    execute: (context, command) => new Unfinished(executeStart(context, command)),
    work: () => Infinity,
  },
  rolloutReport: {
    tag: 57,
    since: BEHAVIOURS.fleet,
    needs: ({ leaseId }) => [leaseNeed(leaseId)],
    audit: null,
    encode: encodeVerdict,
    decode: (source) => ({ type: 'rolloutReport', ...decodeVerdict(source) }),
    execute: executeRolloutReport,
    work: () => 1,
  },
  checkStart: {
    tag: 60,
    since: BEHAVIOURS.plans,
    needs: (command) =>
      command.isPlan
        ? [{ permission: 'plan', range: prefixRange(command.prefix) }]
        : [...needsOfChange(command), readNeed(prefixRange(command.prefix))],
    audit: null,
    encode: (sink, command) => {
      encodeChange(sink, command);
      encodePlan(sink, command.plan);
      for (const flag of [command.isPlan, command.isStrict, command.ifRunning]) sink.byte(Number(flag));
    },
    decode: (source) => ({
      ...decodeChange(source),
      type: 'checkStart',
      plan: decodePlan(source),
      isPlan: decodeFlag(source),
      isStrict: decodeFlag(source),
      ifRunning: decodeFlag(source),
    }),
    execute: (context, command) => new Unfinished(executeStart(context, command)),
    work: () => Infinity,
  },
  rolloutAnswer: {
    tag: 61,
    since: BEHAVIOURS.plans,
    needs: ({ leaseId }) => [leaseNeed(leaseId)],
    audit: null,
    encode: (sink, command) => {
      encodeVerdict(sink, command);
      sink.varint(command.readerIds.length);
      for (const readerId of command.readerIds) sink.varint(readerId);
      encodeFindings(sink, command.findings);
    },
    decode: (source) => ({
      type: 'rolloutAnswer',
      ...decodeVerdict(source),
      readerIds: decodeList(source, () => source.varint()),
      findings: decodeFindings(source),
    }),
    execute: executeRolloutReport,
    work: () => 1,
  },
  rolloutAdvance: {
    tag: 58,
    since: BEHAVIOURS.fleet,
    needs: () => ADMIN_ONLY,
    audit: null,
    encode: (sink, { id, step, leaderTerm, silentLeaseId, restartsBake }) => {
      for (const number of [id, step, leaderTerm]) sink.varint(number);
      if (encodePresence(sink, silentLeaseId)) sink.leaseId(silentLeaseId);
      sink.byte(Number(restartsBake));
    },
    decode: (source) => ({
      type: 'rolloutAdvance',
      id: source.varint(),
      step: source.varint(),
      leaderTerm: source.varint(),
      silentLeaseId: decodeFlag(source) ? source.leaseId() : null,
      restartsBake: decodeFlag(source),
    }),
    execute: (context, command) => new Unfinished(executeAdvance(context, command)),
    work: (_command, { rollouts }) => 1 + rollouts.partCount,
    isHousekeeping: () => true,
  },
  rolloutEnd: {
    tag: 59,
    since: BEHAVIOURS.fleet,
    needs: ({ prefix }) => [writeNeed(prefixRange(prefix))],
    audit: null,
    encode: (sink, { prefix, id, promotes, comment }) => {
      sink.text(prefix);
      sink.varint(id);
      sink.byte(Number(promotes));
      sink.text(comment);
    },
    decode: (source) => ({
      type: 'rolloutEnd',
      prefix: source.text(NAME_LENGTH),
      id: source.varint(),
      promotes: decodeFlag(source),
      comment: source.text(TEXT_LENGTH),
    }),
    execute: (context, command) => new Unfinished(executeEnd(context, command)),
    work: (_command, { rollouts }) => 1 + rollouts.partCount,
  },
};
