import { MAX_RESULT_BYTES } from '../../../../apps/sdk/src/once/once-record.js';
import { MAX_CHECKPOINT_BYTES } from '../../../../apps/sdk/src/jobs/checkpoint-writer.js';
import { MAX_PARTITIONS } from '../../../../apps/sdk/src/partitions/partition-options.js';
import * as contracts from '../../../../libs/contracts/src/limits.js';
import { MAX_WATCHES_PER_CONNECTION } from '../../../../libs/contracts/src/protocol.js';
import { MAX_RANGE_BYTES, MAX_RANGE_RECORDS } from '../../../../libs/node-service/src/handlers/kv-reads.js';
import { DEFAULT_KEPT_VERSIONS } from '../../../../libs/state-machine/src/config/config-history.js';
import { defaults, limit, size, time, type Limit } from './figures.js';

/** The table at the top of docs/reference/limits.md. */
export const FIRST_LIMITS: readonly Limit[] = [
  limit`How long can a lock's name be? | ${contracts.MAX_QUEUE_NAME_BYTES} bytes | The call fails with INVALID_ARGUMENT. Hash a longer name`,
  limit`How short or long can a TTL be? | ${time(contracts.MIN_LEASE_TTL_MS)} to ${time(contracts.MAX_LEASE_TTL_MS)} | The call fails with INVALID_ARGUMENT. The SDK renews the lease, so a lock can be held for longer`,
  limit`How many locks can \`lockAll\` take? | ${contracts.MAX_LOCK_NAMES} | The call fails with INVALID_ARGUMENT, and takes none`,
  limit`How long can a key be? | ${contracts.MAX_KEY_BYTES} bytes | The write fails with INVALID_ARGUMENT. For a setting, \`config/<namespace>/\` counts too`,
  limit`How large can a value or setting be? | ${size(contracts.MAX_VALUE_BYTES)} | The write fails with TOO_LARGE`,
  limit`How much can a cluster store? | ${size(defaults.LATCHKEY_QUOTA_BYTES)} by default | New data fails with QUOTA_EXCEEDED; locks and elections have a margin of a tenth. Delete keys or [raise the quota](../operate/quota.md)`,
  limit`How many settings can I change at once? | ${contracts.MAX_CHANGE_KEYS} or ${size(contracts.MAX_CHANGE_BYTES)} | The change fails with TOO_LARGE. Import one key prefix at a time`,
  limit`How far back can I roll a setting? | ${DEFAULT_KEPT_VERSIONS} versions by default | The oldest version is dropped. \`latchkey config retention\` keeps up to ${contracts.MAX_KEPT_VERSIONS}`,
  limit`How far back can I read or watch keys? | ${time(defaults.LATCHKEY_HISTORY_MAX_AGE_MS)} or ${defaults.LATCHKEY_HISTORY_REVISIONS} revisions by default | The read or watch fails with COMPACTED. Read the current values, and watch from there`,
  limit`How many keys does one read return? | ${MAX_RANGE_RECORDS} or ${size(MAX_RANGE_BYTES)} | The page has \`more: true\`. Read the next page`,
  limit`How many operations fit in a transaction? | ${contracts.MAX_TXN_OPERATIONS} in each branch | The transaction fails with INVALID_ARGUMENT`,
  limit`How many watches can a client have? | ${MAX_WATCHES_PER_CONNECTION} | The next watch fails with TOO_MANY. Watch a prefix instead of each key`,
  limit`How many [partitions](partitions.md#limits) can a group have? | ${MAX_PARTITIONS} | The call fails with INVALID_ARGUMENT. Map names to partitions with \`count\` and \`nameFor()\``,
  limit`How large can a partition's checkpoint be? | ${size(MAX_CHECKPOINT_BYTES)} of JSON | Saving it fails with TOO_LARGE`,
  limit`How large can the result of [\`runOnce\`](jobs.md#run-once) be? | ${size(MAX_RESULT_BYTES)} of JSON | The success is recorded without the result. Other callers get an error if they use it`,
];
