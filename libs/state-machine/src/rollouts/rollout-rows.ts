import { RowTable } from '../auth/row-table.js';
import { decodeChoice, decodeFlag, decodeList, encodePresence, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';
import type { LeaseId } from '../ids.js';
import { SECTIONS } from '../rows/state-rows.js';
import { decodeAudience, encodeAudience } from './audience.js';
import { decodeFindings, decodeRollout, decodeValue, encodeFindings, encodeRollout } from './rollout-codec.js';
import { ASKED, PARTICIPANT_STATES, type Participant, type Rollout } from './rollout.js';

type WriteRow = { readonly id: number; readonly name: string; readonly value: Uint8Array | null };
type ParticipantRow = Participant & { readonly id: number; readonly leaseId: LeaseId };

export type RolloutTables = {
  readonly records: RowTable<Rollout>;
  readonly writes: RowTable<WriteRow>;
  readonly participants: RowTable<ParticipantRow>;
};

/** Pads the number, so that key order, in which rows are restored, equals numeric order. */
export const rowName = (number: number): string => number.toString(16).padStart(12, '0');

export const rolloutTables = (): RolloutTables => ({
  records: new RowTable(SECTIONS.rollouts, { encode: encodeRollout, decode: decodeRollout }),
  writes: new RowTable<WriteRow>(SECTIONS.rolloutWrites, {
    encode: (sink, { id, name, value }) => {
      sink.varint(id);
      sink.text(name);
      if (encodePresence(sink, value)) sink.bytes(value);
    },
    decode: (source) => ({ id: source.varint(), name: source.text(NAME_LENGTH), value: decodeValue(source) }),
  }),
  participants: new RowTable<ParticipantRow>(SECTIONS.rolloutParticipants, {
    encode: (sink, { id, leaseId, state, readerIds, isAffected, joinNumber, isRenewal, findings, rejection }) => {
      sink.varint(id);
      sink.leaseId(leaseId);
      sink.byte(PARTICIPANT_STATES.indexOf(state));
      sink.byte(Number(isAffected));
      sink.varint(readerIds.length);
      for (const readerId of readerIds) sink.varint(readerId);
      // The rest is set only from cluster version 7 on. Without it, 0.3 can read the row.
      if (joinNumber === 0 && findings === null && rejection === null) return;
      sink.varint(joinNumber);
      sink.byte(Number(isRenewal));
      if (encodePresence(sink, findings)) encodeFindings(sink, findings);
      if (!encodePresence(sink, rejection)) return;
      sink.text(rejection.reason);
      encodeAudience(sink, rejection.audience);
    },
    decode: (source) => ({
      ...ASKED,
      id: source.varint(),
      leaseId: source.leaseId(),
      state: decodeChoice(source, PARTICIPANT_STATES),
      isAffected: decodeFlag(source),
      readerIds: decodeList(source, () => source.varint()),
      ...(source.remaining > 0 && {
        joinNumber: source.varint(),
        isRenewal: decodeFlag(source),
        findings: decodeFlag(source) ? decodeFindings(source) : null,
        rejection: decodeFlag(source) ? { reason: source.text(TEXT_LENGTH), audience: decodeAudience(source) } : null,
      }),
    }),
  }),
});
