import type { KV_OPERATIONS, WireRange } from '@latchkey/contracts';
import { revision, type Need } from '@latchkey/state-machine';
import { settingAt } from '../config/planner/review.js';
import { anyIdentity, type Handlers } from './handler.js';
import { rangeOfWire } from '../wire/key-text.js';
import { deleteOf, deleteResult, putOf, putResult, transactionOf, txnResult } from '../kv/operations.js';
import { isConditionalTxn, isOutcomeOfDelete, isOutcomeOfPut, isOutcomeOfTxn } from '../kv/outcome-checks.js';
import { readHistory, readKey, readRange } from './kv-reads.js';
import { needsOfWatch } from '../watch/watch-opener.js';

const mayRead = (range: WireRange): readonly Need[] => [{ permission: 'read', range: rangeOfWire(range) }];

export const KV_HANDLERS = {
  put: {
    toCommand: putOf,
    toResult: (outcome, request) => (isOutcomeOfPut(outcome, request) ? putResult(request, outcome) : null),
    settingsOf: ({ key, value, ifRevision }) => (value === undefined ? null : settingAt(key, value, ifRevision)),
  },
  delete: {
    toCommand: deleteOf,
    toResult: (outcome, request) => (isOutcomeOfDelete(outcome, request) ? deleteResult(request, outcome) : null),
    settingsOf: ({ range }) => ('key' in range ? settingAt(range.key, null) : null),
  },
  txn: {
    toCommand: transactionOf,
    toResult: (outcome, request) => (isOutcomeOfTxn(outcome, request) ? txnResult(request, outcome) : null),
    isConditional: isConditionalTxn,
  },
  compact: {
    toCommand: (request) => ({ type: 'compact', revision: revision(request.revision) }),
    toResult: (outcome) =>
      outcome.type === 'compacted' ? { revision: outcome.revision, compactRevision: outcome.compactRevision } : null,
  },
  get: { needs: ({ key }) => mayRead({ key }), read: readKey },
  range: { needs: ({ range }) => mayRead(range), read: readRange },
  history: { needs: ({ key }) => mayRead({ key }), read: readHistory },
  watch: { needs: needsOfWatch },
  // It only ends what the same connection began.
  unwatch: { needs: anyIdentity },
} satisfies Handlers<typeof KV_OPERATIONS>;
