import { createHash } from 'node:crypto';
import type { StateMachine } from '@latchkey/state-machine';
import { commandOf, proposedAtMsOf } from '../../../libs/replica/src/proposals/proposal-envelope.js';
import { decodeEntries } from '../../../libs/storage-postgres/src/codec/entries-codec.js';

/** An entry without a command is a new leader's, or a change of members. */
export type LogEntry = { readonly term: number; readonly proposedAtMs: number; readonly command: Uint8Array | null };

/** `rows` has a digest of each section of the checkpoint, by its number. The state hash does not cover every row. */
export type ReplayedState = {
  readonly revision: number;
  readonly stateHash: string;
  readonly rows: Readonly<Record<string, string>>;
};

/** What a release's state machine has made of logs. */
export type Replays = {
  /** By the name of the fixtures whose `n1.sql` has the log. */
  readonly stores: Readonly<Record<string, ReplayedState>>;
  /** The commands are in hexadecimal. */
  readonly scripts: Readonly<Record<string, { readonly commands: readonly string[]; readonly state: ReplayedState }>>;
};

const LOG_ROW = /^INSERT INTO latchkey\.log_segment_\d+ VALUES \((\d+), (\d+), (\d+), .*'\\x(\w+)'\);$/gm;
const FIRST_WALL_CLOCK_MS = 1_700_000_000_000;

export const logOfDump = (dump: string): LogEntry[] =>
  [...dump.matchAll(LOG_ROW)]
    .flatMap(([, first, last, term, hex = '']) =>
      decodeEntries(Buffer.from(hex, 'hex'), {
        firstIndex: Number(first),
        firstTerm: Number(term),
        count: Number(last) - Number(first) + 1,
      }),
    )
    .toSorted((a, b) => a.index - b.index)
    .map((entry) =>
      entry.type === 'command'
        ? { term: entry.term, proposedAtMs: proposedAtMsOf(entry.data), command: commandOf(entry.data) }
        : { term: entry.term, proposedAtMs: 0, command: null },
    );

export const logOfScript = (commands: readonly string[]): LogEntry[] =>
  commands.map((hex, at) => ({ term: 1, proposedAtMs: FIRST_WALL_CLOCK_MS + at, command: Buffer.from(hex, 'hex') }));

/** Applies a whole log to an empty state machine, which may be that of a release. */
export function replay(machine: StateMachine, log: readonly LogEntry[]): ReplayedState {
  for (const [at, { term, proposedAtMs, command }] of log.entries()) {
    if (command === null) machine.advance(at + 1, term);
    else machine.apply({ index: at + 1, term, proposedAtMs, command });
  }
  const sections: Record<string, string[]> = {};
  for (const page of machine.takeChanges())
    for (const { key, value } of page)
      if (value !== null)
        (sections[String(key[0])] ??= []).push([key, value].map((bytes) => Buffer.from(bytes).toString('hex')).join());
  const rows = Object.entries(sections).map(([section, lines]) => [section, digestOf(lines)]);
  return { revision: machine.revision, stateHash: machine.stateHash, rows: Object.fromEntries(rows) };
}

const digestOf = (lines: readonly string[]): string =>
  createHash('sha256').update(lines.toSorted().join('\n')).digest('hex').slice(0, 16);
