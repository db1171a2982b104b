// A hosted database meters the bytes that it sends, so a beat returns only the heartbeats and what has changed.
import type { ListedProcess, RosterView, Sighting } from '@latchkey/replica';
import { SIGHTING } from '../copies/sighting.js';
import { IDENTITY_TABLE, PROCESS_TABLE, STORE_ROW } from '../schema-names.js';
import { COUNTED_HEARTBEATS } from './heartbeat-counters.js';

export type Beat = RosterView & {
  readonly sighting: Sighting;
  readonly hasAdvanced: boolean;
  /** Whether a process is listed that cannot read the heartbeat of a pooled one. */
  readonly needsBeacon: boolean;
  /** The owner wants the standbys to try a login. */
  readonly isLoginWanted: boolean;
};

export type BeatRow = { readonly b: string };

type Entry = Omit<ListedProcess, 'heartbeat'>;
type Parts = Pick<Beat, 'owner' | 'unlistedHeartbeat' | 'sighting' | 'hasAdvanced'> & {
  readonly entries: readonly (readonly [key: number, entry: Entry])[];
};
type Change = readonly [name: string, digest: string, value: unknown];

/**
 * SQL for a `BeatRow`: a line of heartbeats and, unless $1 has the digests of all `Parts`, a line of changes. The owner
 * is read from the identity's row, because the store's may lie behind millions of dead tuples.
 */
export const beatWith = (advance: string): string => `
  WITH locks AS MATERIALIZED (
    SELECT classid::bigint AS heartbeat_key, max(objid::bigint) AS locked FROM pg_locks
    WHERE locktype = 'advisory' AND objsubid = 2 AND mode = 'ShareLock'
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
    GROUP BY classid),
  counters AS MATERIALIZED (${COUNTED_HEARTBEATS}),
  seen AS MATERIALIZED (
    SELECT jsonb_build_object(
      'hasAdvanced', ${advance} IS NOT NULL, 'owner', owner, 'sighting', ${SIGHTING},
      'unlistedHeartbeat', CASE WHEN owner NOT IN (SELECT id FROM ${PROCESS_TABLE}) THEN (SELECT xmin::text FROM ${STORE_ROW}) END,
      'entries', (SELECT coalesce(jsonb_agg(jsonb_build_array(heartbeat_key, entry) ORDER BY entry ->> 'name', id), '[]')
                  FROM ${PROCESS_TABLE})) AS parts
    FROM ${IDENTITY_TABLE})
  SELECT concat_ws(chr(10),
    (SELECT concat(string_agg(concat(to_hex(coalesce(counted, locked))), ' ' ORDER BY entry ->> 'name', id))
     FROM ${PROCESS_TABLE} LEFT JOIN locks USING (heartbeat_key) LEFT JOIN counters USING (heartbeat_key)),
    (SELECT jsonb_agg(jsonb_build_array(key, digest, value))
     FROM jsonb_each(parts), encode(sha256(textsend(key || value::text)), 'base64') AS digest
     WHERE digest <> ALL ($1::text[]))) AS b
  FROM seen`;

/** Puts the responses of one session together. */
export class BeatReader {
  private readonly digestsByName = new Map<string, string>();
  private readonly parts: Record<string, unknown> = {};

  get digests(): readonly string[] {
    return [...this.digestsByName.values()];
  }

  read({ b: text }: BeatRow): Beat {
    const [line = '', changed = '[]'] = text.split('\n');
    const changes: readonly Change[] = JSON.parse(changed);
    for (const [name, digest, value] of changes) {
      this.digestsByName.set(name, digest);
      this.parts[name] = value;
    }
    // The first response has every part.
    const { entries, ...rest } = this.parts as Parts;
    const counts = line.split(' ');
    return {
      ...rest,
      needsBeacon: entries.some(([, { isPooled }]) => isPooled === undefined),
      isLoginWanted: entries.some(([, entry], at) => entry.id === rest.owner && hasSignal(counts[at])),
      processes: entries.map(([key, entry], at) => ({
        ...entry,
        heartbeat: counts[at] ? `${key} ${counts[at]}` : null,
        isLoginStale: entry.state === 'standby' && !hasSignal(counts[at]),
      })),
    };
  }
}

/**
 * An odd heartbeat is a signal that needs no write, and so works on a read-only database. The owner asks for logins with
 * it, and a standby says that it has just tried one.
 */
function hasSignal(count = ''): boolean {
  return Number.parseInt(count, 16) % 2 === 1;
}
