// What a running process remembers of the store. It reveals a copy whose fingerprints are those of the original.
import type { ClaimMark } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { BATCH_TABLE, CLAIM_TABLE, STORE_ROW, STORE_TABLE } from '../schema-names.js';
import { PLACE, TABLES_FINGERPRINT } from './fingerprint.js';
import { ORIGIN_JSON, type Origin, type StoreFacts } from './origin.js';
import { send, together } from '../connection/statement-batch.js';

/** The end of a store's log, and its term at that time. */
export type LogEnd = Pick<StoreFacts, 'storeId' | 'term' | 'lastIndex'>;

export type Sighting = {
  readonly place: string;
  readonly tables: string;
  readonly origin: Origin | null;
  readonly claim: ClaimMark | null;
  readonly end: LogEnd | null;
};

/** In a larger table, the store's row may lie behind too many dead tuples to be read with every heartbeat. */
const MAX_STORE_BYTES = 4 * 1024 * 1024;

/** SQL for a `Sighting`. It must not touch the log, which a frozen process may have locked. */
export const SIGHTING = `
  json_build_object(
    'place', ${PLACE}, 'tables', ${TABLES_FINGERPRINT}, 'origin', ${ORIGIN_JSON},
    'claim', (SELECT json_build_object('epoch', epoch, 'mark', mark) FROM ${CLAIM_TABLE} ORDER BY epoch DESC LIMIT 1),
    'end', CASE WHEN pg_relation_size('${STORE_TABLE}') <= ${MAX_STORE_BYTES} THEN
      (SELECT json_build_object('storeId', store_id, 'term', current_term, 'lastIndex', last_index) FROM ${STORE_ROW}) END)`;

/** A copy reaches the same epochs again, with other marks. A claim that was pruned proves nothing. */
const lacksClaim = ({ epoch, mark }: ClaimMark): string =>
  `SELECT FROM ${CLAIM_TABLE} HAVING max(epoch) < ${epoch} OR bool_or(epoch = ${epoch} AND mark <> ${mark})`;

/** A sole voter never overwrites an entry, so one of a later term was written to a shorter log. */
const isOverwritten = ({ lastIndex, term }: LogEnd): string => `
  SELECT FROM (SELECT first_term FROM ${BATCH_TABLE} WHERE first_index <= ${lastIndex} ORDER BY first_index DESC LIMIT 1) AS batch
  WHERE first_term > ${term}`;

/** What the store lacks of a sighting from before `reading` began; null if nothing. */
export async function lackOfSighting(
  client: ClientBase,
  reading: Promise<StoreFacts | null>,
  seen: Sighting,
): Promise<string | null> {
  const { origin, claim, end } = seen;
  if (origin === null || claim === null) return null;
  const [facts, lacking] = await together([reading, send(client, lacksClaim(claim))]);
  if (facts === null) return null;
  if (facts.origin?.storeId !== origin.storeId) {
    const isLater = facts.origin !== null && facts.origin.firstRevision > origin.firstRevision;
    return isLater ? null : 'it lacks the history that this process has seen';
  }
  if (lacking.length === 1) return `it lacks claim ${claim.epoch}, which this process has seen`;
  return lackOfLog(client, facts, end);
}

export async function lackOfLog(client: ClientBase, facts: StoreFacts, end: LogEnd | null): Promise<string | null> {
  if (end?.storeId !== facts.storeId) return null;
  const isLacking =
    facts.term < end.term ||
    facts.lastIndex < end.lastIndex ||
    (facts.term > end.term && (await send(client, isOverwritten(end))).length === 1);
  return isLacking ? `it lacks log entry ${end.lastIndex}, which it had before` : null;
}
