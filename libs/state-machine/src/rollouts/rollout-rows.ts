import { RowTable } from '../auth/row-table.js';
import { decodeChoice, decodeFlag, decodeList, encodePresence, NAME_LENGTH } from '../codec/fields.js';
import type { LeaseId } from '../ids.js';
import { SECTIONS } from '../rows/state-rows.js';
import { decodeRollout, encodeRollout } from './rollout-codec.js';
import { PARTICIPANT_STATES, type Participant, type Rollout } from './rollout.js';

type WriteRow = { readonly id: number; readonly name: string; readonly value: Uint8Array | null };
type ParticipantRow = Participant & { readonly id: number; readonly leaseId: LeaseId };

export type RolloutTables = {
  readonly records: RowTable<Rollout>;
  readonly writes: RowTable<WriteRow>;
  readonly participants: RowTable<ParticipantRow>;
};

/** Rows are restored in key order, which must be the order of the numbers. */
export const rowName = (number: number): string => number.toString(16).padStart(12, '0');

export const rolloutTables = (): RolloutTables => ({
  records: new RowTable(SECTIONS.rollouts, { encode: encodeRollout, decode: decodeRollout }),
  writes: new RowTable<WriteRow>(SECTIONS.rolloutWrites, {
    encode: (sink, { id, name, value }) => {
      sink.varint(id);
      sink.text(name);
      if (encodePresence(sink, value)) sink.bytes(value);
    },
    decode: (source) => ({
      id: source.varint(),
      name: source.text(NAME_LENGTH),
      // A copy: the row may be a view of a whole page.
      value: decodeFlag(source) ? new Uint8Array(source.bytes()) : null,
    }),
  }),
  participants: new RowTable<ParticipantRow>(SECTIONS.rolloutParticipants, {
    encode: (sink, { id, leaseId, state, readerIds, isAffected }) => {
      sink.varint(id);
      sink.leaseId(leaseId);
      sink.byte(PARTICIPANT_STATES.indexOf(state));
      sink.byte(Number(isAffected));
      sink.varint(readerIds.length);
      for (const readerId of readerIds) sink.varint(readerId);
    },
    decode: (source) => ({
      id: source.varint(),
      leaseId: source.leaseId(),
      state: decodeChoice(source, PARTICIPANT_STATES),
      isAffected: decodeFlag(source),
      readerIds: decodeList(source, () => source.varint()),
    }),
  }),
});
