import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { NOTE, TEXT, type Codec } from './auth-codec.js';
import type { AuditNote } from './command-types.js';
import { RowTable } from './row-table.js';

/** The number of entries kept per `AuditKind`. */
export const MAX_AUDIT_ENTRIES = 5_000;

/**
 * Each kind has its own bound, so that writes of settings and logins cannot push out the record of a token or a backup.
 */
export type AuditKind = 'administration' | 'data' | 'login';

export type StoredAuditEntry = AuditNote & {
  readonly id: number;
  readonly atMs: number;
  readonly revision: number;
  readonly identity: string;
  /** Empty unless the caller used a token. */
  readonly tokenId: string;
};

const ID_DIGITS = 16;

const ENTRY: Codec<StoredAuditEntry> = {
  encode: (sink, entry) => {
    for (const number of [entry.id, entry.atMs, entry.revision]) sink.varint(number);
    sink.text(entry.identity);
    sink.text(entry.tokenId);
    NOTE.encode(sink, entry);
  },
  decode: (source) => ({
    id: source.varint(),
    atMs: source.varint(),
    revision: source.varint(),
    identity: TEXT.decode(source),
    tokenId: TEXT.decode(source),
    ...NOTE.decode(source),
  }),
};

/** The most recent audited actions. */
export class AuditLog {
  readonly #tables: Readonly<Record<AuditKind, RowTable<StoredAuditEntry>>> = {
    administration: new RowTable(SECTIONS.administrationAudit, ENTRY),
    data: new RowTable(SECTIONS.dataAudit, ENTRY),
    login: new RowTable(SECTIONS.loginAudit, ENTRY),
  };
  #lastId = 0;
  /** While an entry is applied in steps: the last audit id before it, and the audit entries that it has evicted. */
  #frozen: { readonly lastId: number; readonly dropped: StoredAuditEntry[] } | null = null;

  /** `entries` shows no change until `thaw`. */
  freeze(): void {
    this.#frozen = { lastId: this.#lastId, dropped: [] };
  }

  thaw(): void {
    this.#frozen = null;
  }

  add(kind: AuditKind, entry: Omit<StoredAuditEntry, 'id'>): void {
    const table = this.#tables[kind];
    this.#lastId += 1;
    // Padded, so that a restore inserts the oldest first.
    table.set(String(this.#lastId).padStart(ID_DIGITS, '0'), { id: this.#lastId, ...entry });
    const [oldest] = table.all;
    if (oldest === undefined || table.all.size <= MAX_AUDIT_ENTRIES) return;
    table.delete(oldest[0]);
    this.#frozen?.dropped.push(oldest[1]);
  }

  /** Newest first. */
  entries(): readonly StoredAuditEntry[] {
    const { lastId = this.#lastId, dropped = [] } = this.#frozen ?? {};
    return Object.values(this.#tables)
      .flatMap(({ all }) => [...all.values()])
      .concat(dropped)
      .filter(({ id }) => id <= lastId)
      .sort((a, b) => b.id - a.id);
  }

  takeChanges(): readonly (() => StateRowChange)[] {
    return Object.values(this.#tables).flatMap((table) => table.takeChanges());
  }

  restore(row: StateRow): void {
    const table = Object.values(this.#tables).find(({ section }) => section === row.key[0]);
    const { id } = (table ?? this.#tables.administration).restore(row);
    this.#lastId = Math.max(this.#lastId, id);
  }
}
