// SQL that reads what a process remembers of the store, and checks later that the store still has it.
import type { ClaimMark, LogEnd } from '@latchkey/replica';
import { BATCH_TABLE, CLAIM_TABLE, STORE_ROW, STORE_TABLE } from '../schema-names.js';
import { PLACE, TABLES_FINGERPRINT } from './fingerprint.js';
import { ORIGIN_JSON } from './origin.js';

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
export const lacksClaim = ({ epoch, mark }: ClaimMark): string =>
  `SELECT FROM ${CLAIM_TABLE} HAVING max(epoch) < ${epoch} OR bool_or(epoch = ${epoch} AND mark <> ${mark})`;

/** A sole voter never overwrites an entry, so one of a later term was written to a shorter log. */
export const isOverwritten = ({ lastIndex, term }: LogEnd): string => `
  SELECT FROM (SELECT first_term FROM ${BATCH_TABLE} WHERE first_index <= ${lastIndex} ORDER BY first_index DESC LIMIT 1) AS batch
  WHERE first_term > ${term}`;
