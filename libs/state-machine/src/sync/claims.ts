// What a sync records about the keys that it writes. See docs/internals/decisions/0042-sync-sources.md.
import type { Codec } from '../auth/auth-codec.js';
import { decodeChoice, decodeFlag, decodeList, encodePresence, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';

/**
 * What decided a key's name, type and extent. Logs and checkpoints store indexes into this list, so never reorder it.
 * - `file`: the file alone.
 * - `text`, `number`, `boolean`, `json`, `map`: a stored setting of that kind, which a sync adopted. Later files are read in the same
 *   way, whatever values come in between. `map` is one that a file would split, and `json` any other map, a list or null.
 * - `unordered`: the base, which Latchkey 0.5 or a person stored. The order of its fields need not be the file's.
 * - `doubtful`: its history was cut under 0.5, so no sync may ever have written it.
 */
const FORMS = ['file', 'text', 'unordered', 'doubtful', 'number', 'boolean', 'json', 'map'] as const;

/** The part of a claim that the proposing node computes. */
export type Stamp = {
  readonly form: (typeof FORMS)[number];
  /** A keyed hash of the base; empty for a secret, and on a node without an encryption key. */
  readonly fingerprint: string;
  /** Ends the claims of other sources. */
  readonly isExclusive: boolean;
};

export const MIGRATED_STAMP: Stamp = { form: 'unordered', fingerprint: '', isExclusive: false };

/** `source` is empty for the unnamed source. */
export type Claimant = { readonly source: string; readonly fileName: string; readonly author: string };

/** One source's file has this key. Its value at the last sync is the base. */
export type Claim = Claimant & {
  readonly stamp: Stamp;
  /** The last version of the key that had the base; 0 if none did. The key is edited unless this is its present one. */
  readonly revision: number;
  /** A copy, made when the key is edited. A purge erases it, and a namespace with secrets has none. */
  readonly base: Uint8Array | null;
  /** A person has written the stored value again, as one does to stop a roll-out of another. That is an edit too. */
  readonly isPinned: boolean;
};

/** One write of a sync that goes file by file. */
export type SyncStep = {
  /** The same in all steps of that sync. */
  readonly run: string;
  /** How many steps were stored before. */
  readonly index: number;
  /** The prefix of the namespace that is to follow; empty in the last step. */
  readonly next: string;
};

export type StoredSyncStep = SyncStep & { readonly revision: number };

/** For each namespace. */
export const KEPT_SYNC_STEPS = 100;

export type SyncHead = {
  /** Counts the syncs, because one that only adopts values has no revision. */
  readonly serial: number;
  /** The newest revision that a sync has written or adopted. */
  readonly revision: number;
  /** Of the last sync by the unnamed source. */
  readonly author: string;
  /** A purge under 0.5 may have forgotten a key that was deleted by hand. The next sync ends this. */
  readonly isPurged: boolean;
  /** The hashes by which 0.5 named the deleted keys that had left the file, each with its revision. */
  readonly dropped: readonly (readonly [hash: string, revision: number])[];
  /** Oldest first. Absent until there is one, so that the row stays as cluster version 8 has it. */
  readonly steps?: readonly StoredSyncStep[];
};

/** `claims` are by the key within the namespace. */
export type SyncRecord = { readonly head: SyncHead; readonly claims: ReadonlyMap<string, readonly Claim[]> };

export const NO_HEAD: SyncHead = { serial: 0, revision: 0, author: '', isPurged: false, dropped: [] };

/** The claims that a roll-out makes if it is promoted. `stamps` are in the order of its candidate. */
export type PendingClaims = Omit<Claimant, 'author'> & { readonly stamps: readonly Stamp[]; readonly step?: SyncStep };

export const STEP: Codec<SyncStep> = {
  encode: (sink, { run, index, next }) => {
    sink.text(run);
    sink.varint(index);
    sink.text(next);
  },
  decode: (source) => ({ run: source.text(NAME_LENGTH), index: source.varint(), next: source.text(NAME_LENGTH) }),
};

export const STAMP: Codec<Stamp> = {
  encode: (sink, { form, fingerprint, isExclusive }) => {
    sink.byte(FORMS.indexOf(form));
    sink.text(fingerprint);
    sink.byte(Number(isExclusive));
  },
  decode: (source) => ({
    form: decodeChoice(source, FORMS),
    fingerprint: source.text(NAME_LENGTH),
    isExclusive: decodeFlag(source),
  }),
};

export const CLAIM: Codec<Claim> = {
  encode: (sink, { source, fileName, author, stamp, revision, base, isPinned }) => {
    for (const text of [source, fileName, author]) sink.text(text);
    STAMP.encode(sink, stamp);
    sink.varint(revision);
    if (encodePresence(sink, base)) sink.bytes(base);
    sink.byte(Number(isPinned));
  },
  decode: (source) => ({
    source: source.text(NAME_LENGTH),
    fileName: source.text(TEXT_LENGTH),
    author: source.text(TEXT_LENGTH),
    stamp: STAMP.decode(source),
    revision: source.varint(),
    base: decodeFlag(source) ? new Uint8Array(source.bytes()) : null,
    isPinned: decodeFlag(source),
  }),
};

export const HEAD: Codec<SyncHead> = {
  encode: (sink, { serial, revision, author, isPurged, dropped, steps }) => {
    sink.varint(serial);
    sink.varint(revision);
    sink.text(author);
    sink.byte(Number(isPurged));
    sink.varint(dropped.length);
    for (const [hash, droppedAt] of dropped) {
      sink.text(hash);
      sink.varint(droppedAt);
    }
    if (steps === undefined) return;
    sink.varint(steps.length);
    for (const step of steps) {
      STEP.encode(sink, step);
      sink.varint(step.revision);
    }
  },
  decode: (source) => ({
    serial: source.varint(),
    revision: source.varint(),
    author: source.text(TEXT_LENGTH),
    isPurged: decodeFlag(source),
    dropped: decodeList(source, () => [source.text(NAME_LENGTH), source.varint()] as const),
    ...(source.remaining > 0 && {
      steps: decodeList(source, () => ({ ...STEP.decode(source), revision: source.varint() })),
    }),
  }),
};

/** Must come last in its row. */
export const PENDING_CLAIMS: Codec<PendingClaims> = {
  encode: (sink, { source, fileName, stamps, step }) => {
    sink.text(source);
    sink.text(fileName);
    sink.varint(stamps.length);
    for (const stamp of stamps) STAMP.encode(sink, stamp);
    if (step !== undefined) STEP.encode(sink, step);
  },
  decode: (source) => ({
    source: source.text(NAME_LENGTH),
    fileName: source.text(TEXT_LENGTH),
    stamps: decodeList(source, STAMP.decode),
    ...(source.remaining > 0 && { step: STEP.decode(source) }),
  }),
};

export const isSameBytes = (one: Uint8Array | null, other: Uint8Array | null): boolean =>
  one !== null && one.length === other?.length && one.every((byte, at) => byte === other[at]);
