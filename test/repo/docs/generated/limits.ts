import { maxHeaderSize } from 'node:http';
import { MAX_VARIABLE_BYTES } from '../../../../apps/cli/src/commands/config/exec.js';
import { MAX_DELAY_MS } from '../../../../apps/sdk/src/cron/cron-scheduler.js';
import { DEFAULT_SHUTDOWN_TIMEOUT_MS } from '../../../../apps/sdk/src/shutdown/client-shutdown.js';
import { MAX_REQUEST_ESTIMATED_BYTES } from '../../../../apps/sdk/src/requests/request-size.js';
import { MAX_RESET_BYTES as MAX_HTTP_RESET_BYTES } from '../../../../apps/server/src/features/config/config-watch.controller.js';
import { LIMITS as JOB_LIMITS, MAX_HEAP_MIB } from '../../../../apps/server/src/config-jobs/forked-config-jobs.js';
import {
  MAX_MERGED_CHARACTERS,
  MAX_MERGED_FIELDS,
  MAX_VIEW_BYTES,
  MAX_VIEW_RECORDS,
} from '../../../../apps/server/src/features/config/layer-views.js';
import { MAX_RESET_BYTES } from '../../../../apps/server/src/features/config/setting-feed.js';
import { MAX_COMMAND_BYTES } from '../../../../apps/server/src/embedding/custom-replica.js';
import { MAX_KEYS } from '../../../../apps/server/src/settings/encryption-keys.js';
import { MAX_TOKEN_CHARACTERS, MIN_TOKEN_CHARACTERS } from '../../../../apps/server/src/settings/environment.js';
import { MAX_OPTIONS_BYTES } from '../../../../apps/server/src/settings/plugin-settings.js';
import { MAX_WATCH_ID_CHARACTERS } from '../../../../apps/server/src/api/input/field-rules.js';
import { KEEP_ALIVE_TIMEOUT_MS } from '../../../../apps/server/src/transport/http/http-adapter.js';
import { MAX_OBJECT_FIELDS, MAX_PARTS } from '../../../../apps/server/src/json/json-outline.js';
import { MAX_TAGS } from '../../../../apps/server/src/api/routes/entity-tags.js';
import { MAX_BODY_BYTES } from '../../../../apps/server/src/connections/uploads/request-body.js';
import { SERVER_OPTIONS } from '../../../../apps/server/src/transport/socket-io/server-options.js';
import { MAX_EXPANDED_CHARACTERS, MAX_FILE_DEPTH } from '../../../../libs/config/src/files/limits.js';
import { MAX_EXPORT_BYTES } from '../../../../libs/config/src/jobs/file-jobs.js';
import {
  MAX_PATTERN_CHARACTERS,
  MAX_PATTERN_INSTRUCTIONS,
} from '../../../../libs/config/src/schemas/compile-schema.js';
import { MAX_DEPTH as MAX_SCHEMA_DEPTH, MAX_SUBSCHEMAS } from '../../../../libs/config/src/schemas/metered-schema.js';
import { MAX_VALIDATION_STEPS } from '../../../../libs/config/src/schemas/work-budget.js';
import * as contracts from '../../../../libs/contracts/src/limits.js';
import * as protocol from '../../../../libs/contracts/src/protocol.js';
import { SECRET_OVERHEAD_BYTES } from '../../../../libs/contracts/src/secrets.js';
import {
  AUDIT_PAGE_SIZES,
  MAX_IDENTITY_BYTES,
  MAX_ROLES_PER_CREDENTIAL,
  MAX_ROLE_NAME_CHARACTERS,
  MAX_SUBJECT_BYTES,
  TOKEN_TTLS_MS,
} from '../../../../libs/contracts/src/validation/check-auth.js';
import {
  MAX_CALLER_CHARACTERS,
  MAX_NAME_AND_CALLER_BYTES,
} from '../../../../libs/contracts/src/validation/check-locks.js';
import { MAX_JSON_DEPTH } from '../../../../libs/contracts/src/validation/json-depth.js';
import { DEFAULT_AUDIT_LIMIT } from '../../../../libs/node-service/src/auth/auth-administration.js';
import { MAX_SNAPSHOT_BYTES, MAX_SNAPSHOT_KEYS } from '../../../../libs/node-service/src/config/settings/snapshots.js';
import { MAX_HISTORY_BYTES } from '../../../../libs/node-service/src/assembly/create-node-service.js';
import { MAX_LISTED_INSTANCE_BYTES } from '../../../../libs/node-service/src/wire/wire-instance.js';
import { MAX_RANGE_BYTES, MAX_RANGE_RECORDS } from '../../../../libs/node-service/src/handlers/kv-reads.js';
import { MAX_LISTED_BYTES, MAX_LISTED_LOCKS } from '../../../../libs/node-service/src/locks/lock-view.js';
import { MAX_DIFF_VALUE_BYTES } from '../../../../libs/node-service/src/config/rollouts/candidate-diff.js';
import { MAX_LISTED_READERS } from '../../../../libs/node-service/src/config/readers/reader-status.js';
import { MAX_LISTED_PARTICIPANTS } from '../../../../libs/node-service/src/config/readers/wire-rollout.js';
import { MAX_WATCH_MESSAGE_BYTES } from '../../../../libs/node-service/src/watch/shared-message.js';
import { MAX_LEARNERS, MAX_VOTERS } from '../../../../libs/raft/src/membership/membership.js';
import * as replica from '../../../../libs/replica/src/limits.js';
import { MAX_AUDIT_ENTRIES } from '../../../../libs/state-machine/src/auth/audit-log.js';
import { MAX_DETAIL_BYTES, MAX_ENTRIES_PER_COMMAND } from '../../../../libs/state-machine/src/auth/audit-trail.js';
import {
  MAX_CREDENTIALS,
  FEW_LOGINS,
  RESERVED_LOGINS,
  MAX_LOGINS,
  MAX_LOGINS_PER_IDENTITY,
  MAX_LOGINS_PER_RULE,
  MAX_GRANTS_PER_ROLE,
  MAX_ROLES,
} from '../../../../libs/state-machine/src/auth/command-types.js';
import { DEFAULT_KEPT_VERSIONS } from '../../../../libs/state-machine/src/config/config-history.js';
import { MAX_SCHEMAS } from '../../../../libs/state-machine/src/config/config-schemas.js';
import * as state from '../../../../libs/state-machine/src/limits.js';
import { MAX_REPORTED_NAMES, MAX_SEARCH_STEPS } from '../../../../libs/state-machine/src/locks/deadlock.js';
import {
  MAX_HOLDS,
  MAX_HOLDS_PER_LOCK,
  MAX_OWNER_BYTES,
} from '../../../../libs/state-machine/src/locks/lock-history.js';
import { MAX_READERS, MAX_READERS_PER_SESSION } from '../../../../libs/state-machine/src/rollouts/readers.js';
import {
  KEPT_ROLLOUTS,
  KEPT_ROLLOUTS_PER_NAMESPACE,
  MAX_PLANS_PER_NAMESPACE,
  MAX_ROLLOUT_PARTS,
  MAX_RUNNING_PLANS,
  MAX_RUNNING_ROLLOUTS,
} from '../../../../libs/state-machine/src/rollouts/rollouts.js';
import { KEPT_KEYS } from '../../../../libs/state-machine/src/rollouts/start.js';
import { MAX_ADVANCE_MS } from '../../../../libs/testing/src/in-process-cluster.js';
import { defaults, limit, size, time, type Limit } from './figures.js';

/** The largest JSON whose encrypted form fits in a value, in whole KiB. */
const SECRET_JSON_BYTES = Math.floor(((contracts.MAX_VALUE_BYTES - SECRET_OVERHEAD_BYTES) * 3) / 4 / 1024) * 1024;

/** The tables of docs/reference/limits.md, by the name in their marker. Each row needs a test in `test/contracts/limits`. */
export const LIMITS: Readonly<Record<string, readonly Limit[]>> = {
  keys: [
    limit`Data | Key, including \`config/<namespace>/\` | ${contracts.MAX_KEY_BYTES} bytes of UTF-8 | INVALID_ARGUMENT`,
    limit`Data | Value | ${size(contracts.MAX_VALUE_BYTES)}; LATCHKEY_MAX_VALUE_BYTES lowers it | TOO_LARGE`,
    limit`Data | Nesting of a configuration value or lock owner | ${MAX_JSON_DEPTH} levels | INVALID_ARGUMENT`,
    limit`Data | One page of keys, settings or history | ${MAX_RANGE_RECORDS} records or ${size(MAX_RANGE_BYTES)} | The page has \`more: true\``,
    limit`Data | All current keys and values ([quota](../operate/quota.md)) | ${size(defaults.LATCHKEY_QUOTA_BYTES)} (LATCHKEY_QUOTA_BYTES) | QUOTA_EXCEEDED`,
    limit`History | Revisions | ${defaults.LATCHKEY_HISTORY_REVISIONS} (LATCHKEY_HISTORY_REVISIONS) | Older reads get COMPACTED`,
    limit`History | Age | ${time(defaults.LATCHKEY_HISTORY_MAX_AGE_MS)} (LATCHKEY_HISTORY_MAX_AGE_MS) | Older reads get COMPACTED`,
    limit`History | Keys and values | ${size(MAX_HISTORY_BYTES)} | Older reads get COMPACTED`,
    limit`Transaction | Comparisons, or operations in one branch | ${contracts.MAX_TXN_OPERATIONS} | INVALID_ARGUMENT`,
    limit`Transaction | Comparisons and operations, nested ones included | ${contracts.MAX_TXN_TREE_OPERATIONS} | INVALID_ARGUMENT`,
    limit`Transaction | Nesting | ${contracts.MAX_TXN_DEPTH} levels | INVALID_ARGUMENT`,
    limit`Transaction | Encoded size | ${size(replica.MAX_COMMAND_BYTES)} | TOO_LARGE`,
    limit`Transaction | Data compared or returned | ${state.MAX_READ_RECORDS} records or ${size(state.MAX_READ_BYTES)} | TOO_LARGE`,
    limit`Watch | Events of one revision, on a socket | About ${size(MAX_WATCH_MESSAGE_BYTES)} | Ends with TOO_LARGE`,
  ],
  locks: [
    limit`Lease | TTL | ${time(contracts.MIN_LEASE_TTL_MS)} to ${time(contracts.MAX_LEASE_TTL_MS)} | INVALID_ARGUMENT`,
    limit`Lease | Tokens in \`holding\` of a keepalive | ${contracts.MAX_KEEPALIVE_TOKENS} | INVALID_ARGUMENT`,
    limit`Lock | Lock or election name | ${contracts.MAX_QUEUE_NAME_BYTES} bytes of UTF-8 | INVALID_ARGUMENT`,
    limit`Lock | Owner | ${contracts.MAX_OWNER_CHARACTERS} characters of JSON | TOO_LARGE`,
    limit`Lock | \`waitMs\` | ${time(contracts.MAX_WAIT_MS)}; the SDK repeats a longer wait | INVALID_ARGUMENT`,
    limit`Lock | One listing | ${MAX_LISTED_LOCKS} locks or ${size(MAX_LISTED_BYTES)} | The rest is omitted; \`more: true\``,
    limit`Lock | Locks in one \`lockAll\` or \`timedLock\` | ${contracts.MAX_LOCK_NAMES} | INVALID_ARGUMENT`,
    limit`Lock | Permits | ${contracts.MAX_PERMITS} | INVALID_ARGUMENT`,
    limit`Lock | Leases at which no timed hold starts | ${state.MAX_LEASES_FOR_HOLDS} in the cluster, or nine tenths of an identity's | TOO_MANY`,
    limit`Lock | Lock delay | ${time(contracts.MIN_LEASE_TTL_MS)} to ${time(contracts.MAX_LOCK_DELAY_MS)} | INVALID_ARGUMENT`,
    limit`Lock | \`caller\` | ${MAX_CALLER_CHARACTERS} characters; ${MAX_NAME_AND_CALLER_BYTES} bytes with the name | INVALID_ARGUMENT`,
    limit`Lock | Tokens in \`holding\` (the SDK sends the innermost) | ${contracts.MAX_HELD_TOKENS} | INVALID_ARGUMENT`,
    limit`Lock | Deadlock search | ${MAX_SEARCH_STEPS} steps | The request waits`,
    limit`Lock | Names in a reported cycle | ${MAX_REPORTED_NAMES} | The first ${MAX_REPORTED_NAMES - 1} and the last are given`,
    limit`Lock | History | ${MAX_HOLDS_PER_LOCK} holds per lock; ${MAX_HOLDS} or ${size(MAX_OWNER_BYTES)} in all | The oldest are dropped`,
    limit`Lock | Holders that a traced wait links to | ${contracts.MAX_BLOCKERS} | The last ones to hold are linked`,
    limit`Instance | Labels | ${contracts.MAX_LABELS}; names of ${contracts.MAX_LABEL_NAME_BYTES} bytes, values of ${contracts.MAX_LABEL_VALUE_BYTES} | INVALID_ARGUMENT`,
    limit`Instance | One page of \`GET /v1/instances\` | ${contracts.MAX_LISTED_INSTANCES} | INVALID_ARGUMENT`,
    limit`Instance | Instances in a listing of locks or leases | ${size(MAX_LISTED_INSTANCE_BYTES)} | Later entries have no \`instance\``,
    limit`Instance | Ended sessions that a history can name | Those of the last ${state.MAX_ENDED_LEASES} leases | \`instance\` is null`,
  ],
  configuration: [
    limit`Config | Versions kept of one setting | ${DEFAULT_KEPT_VERSIONS}; \`config retention\` sets ${1} to ${contracts.MAX_KEPT_VERSIONS} | Oldest dropped; INVALID_ARGUMENT`,
    limit`Config | One change, import or rollback | ${contracts.MAX_CHANGE_KEYS} keys or ${size(contracts.MAX_CHANGE_BYTES)} | TOO_LARGE`,
    limit`Config | Author; comment | ${contracts.MAX_AUTHOR_BYTES} bytes; ${contracts.MAX_COMMENT_BYTES} bytes | INVALID_ARGUMENT`,
    limit`Config | Settings read by a diff, rollback, import or export | ${MAX_SNAPSHOT_KEYS} or ${size(MAX_SNAPSHOT_BYTES)} | TOO_LARGE`,
    limit`Config | Imported file | ${size(contracts.MAX_CONFIG_FILE_BYTES)} | TOO_LARGE`,
    limit`Config | Changed files of a [sync at one revision](sync.md#roll-outs-and-large-changes) | ${size(contracts.MAX_SYNC_FOLDER_BYTES)}, and the limits of one change | Refused without \`--allow-steps\``,
    limit`Config | Nesting of a file; its size with aliases or \`$evaluators\` expanded | ${MAX_FILE_DEPTH} levels; ${size(MAX_EXPANDED_CHARACTERS)} | INVALID_ARGUMENT`,
    limit`Config | Exported file | ${size(MAX_EXPORT_BYTES)} | INVALID_ARGUMENT`,
    limit`Config | Reading or writing a file; compiling a schema | ${time(JOB_LIMITS.slow.limitMs)} and [${JOB_LIMITS.slow.heapMib} to ${size(MAX_HEAP_MIB * 2 ** 20)}](memory.md#child-processes) | INVALID_ARGUMENT`,
    limit`Config | Schemas; size of one | ${MAX_SCHEMAS}; ${size(contracts.MAX_SCHEMA_BYTES)} | TOO_LARGE`,
    limit`Config | Parts of one schema | ${MAX_SUBSCHEMAS} subschemas, ${MAX_SCHEMA_DEPTH} levels | INVALID_ARGUMENT`,
    limit`Config | One pattern; all patterns of a schema | ${MAX_PATTERN_CHARACTERS} characters; ${MAX_PATTERN_INSTRUCTIONS} instructions | INVALID_ARGUMENT`,
    limit`Config | Validation of one value by one schema | ${MAX_VALIDATION_STEPS} steps; the same time and memory | SCHEMA_VIOLATION`,
    limit`Config | A secret, counted as 4/3 of its size plus ${SECRET_OVERHEAD_BYTES} bytes | As a value: ${size(contracts.MAX_VALUE_BYTES)}, or ${size(SECRET_JSON_BYTES)} of JSON | TOO_LARGE`,
    limit`Config | Encryption keys of a node | ${MAX_KEYS} | The node does not start`,
    limit`Config | Layers in one view | ${contracts.MAX_LAYERS} | INVALID_ARGUMENT`,
    limit`Config | A view of layers over HTTP | ${MAX_VIEW_RECORDS} settings a layer; ${size(MAX_VIEW_BYTES)} | TOO_LARGE`,
    limit`Config | Such a view when merged | ${MAX_MERGED_FIELDS} fields; ${size(MAX_MERGED_CHARACTERS)} of JSON | TOO_LARGE`,
    limit`Config | One variable of \`config exec\` | ${MAX_VARIABLE_BYTES} bytes, with its name and \`=\` | INVALID_ARGUMENT; command is not run`,
  ],
  rollouts: [
    limit`Roll-outs | Stages; bake time; timeout | ${contracts.MAX_ROLLOUT_STAGES}; ${time(contracts.MAX_BAKE_MS)}; ${time(contracts.MIN_ROLLOUT_TIMEOUT_MS)} to ${time(contracts.MAX_ROLLOUT_TIMEOUT_MS)} | INVALID_ARGUMENT`,
    limit`Roll-outs | Running in one namespace; in the cluster | ${1}; ${MAX_RUNNING_ROLLOUTS} | CONFLICT`,
    limit`Roll-outs | Keys and instances of all running roll-outs | ${MAX_ROLLOUT_PARTS} | CONFLICT`,
    limit`Roll-outs | Reporting \`live\` settings per client; in the cluster | ${MAX_READERS_PER_SESSION}; ${MAX_READERS} | TOO_LARGE`,
    limit`Roll-outs | \`live\` settings in one \`config status\` | ${MAX_LISTED_READERS} | TOO_LARGE`,
    limit`Roll-outs | Reason in a report | ${contracts.MAX_REASON_BYTES} bytes | INVALID_ARGUMENT; the SDK shortens it`,
    limit`Roll-outs | Kept per namespace; in the cluster | ${KEPT_ROLLOUTS_PER_NAMESPACE}; ${KEPT_ROLLOUTS} | The oldest is forgotten`,
    limit`Roll-outs | Keys; instances listed in a roll-out's status | ${KEPT_KEYS}; ${MAX_LISTED_PARTICIPANTS} | The others are only counted`,
    limit`Roll-outs | Old and new values in a candidate's diff | ${size(MAX_DIFF_VALUE_BYTES)} | The other keys are only named`,
    limit`Plans | Timeout | ${time(contracts.MIN_ROLLOUT_TIMEOUT_MS)} to ${time(contracts.MAX_PLAN_TIMEOUT_MS)} | INVALID_ARGUMENT`,
    limit`Plans | Running in one namespace; in the cluster; their keys and instances | ${MAX_PLANS_PER_NAMESPACE}; ${MAX_RUNNING_PLANS}; ${MAX_ROLLOUT_PARTS} | OVERLOADED`,
    limit`Plans | Unused, defaulted or masked paths in one instance's answer | ${size(contracts.MAX_FINDINGS_BYTES)} | INVALID_ARGUMENT; the SDK shortens it`,
  ],
  cluster: [
    limit`Cluster | Leases, SDK sessions included | ${state.MAX_LEASES} | TOO_MANY`,
    limit`Cluster | Members | ${MAX_VOTERS} voters and ${MAX_LEARNERS} learners | INVALID_ARGUMENT`,
    limit`Cluster | Remembered idempotency keys | ${state.MAX_IDEMPOTENCY_KEYS}, or ${size(state.MAX_IDEMPOTENCY_OUTCOME_BYTES)} of responses | The oldest are forgotten`,
    limit`Access | Logins per identity; per rule; in all | ${MAX_LOGINS_PER_IDENTITY}; ${MAX_LOGINS_PER_RULE}; ${MAX_LOGINS} | TOO_MANY`,
    limit`Access | Logins reserved, of those per rule and in all; for identities with fewer than | ${RESERVED_LOGINS}; ${FEW_LOGINS} | TOO_MANY`,
    limit`Access | Tokens and subjects; roles; grants per role | ${MAX_CREDENTIALS}; ${MAX_ROLES}; ${MAX_GRANTS_PER_ROLE} | CONFLICT`,
    limit`Access | Roles per token; grants per request | ${MAX_ROLES_PER_CREDENTIAL}; ${contracts.MAX_GRANTS_PER_ROLE} | INVALID_ARGUMENT`,
    limit`Access | Role name; identity; certificate subject | ${MAX_ROLE_NAME_CHARACTERS}; ${MAX_IDENTITY_BYTES}; ${MAX_SUBJECT_BYTES} bytes | INVALID_ARGUMENT`,
    limit`Access | Name in a grant | ${contracts.MAX_QUEUE_NAME_BYTES} bytes of UTF-8 | INVALID_ARGUMENT`,
    limit`Access | Bootstrap or recovery token | ${MIN_TOKEN_CHARACTERS} to ${MAX_TOKEN_CHARACTERS} visible ASCII characters | The node does not start`,
    limit`Access | Lifetime of a token that expires | ${time(TOKEN_TTLS_MS.min)} to ${time(TOKEN_TTLS_MS.max)} | INVALID_ARGUMENT`,
    limit`Audit | [Entries kept](permissions.md#audit-log) | ${MAX_AUDIT_ENTRIES} of each kind | The oldest is dropped`,
    limit`Audit | Targets per command; detail of an entry | ${MAX_ENTRIES_PER_COMMAND}; ${MAX_DETAIL_BYTES} bytes | The rest is summarized`,
    limit`Audit | Entries per response | ${AUDIT_PAGE_SIZES.max}; ${DEFAULT_AUDIT_LIMIT} by default | INVALID_ARGUMENT`,
  ],
  apis: [
    limit`HTTP | Request line and headers | ${size(maxHeaderSize)} | 431 TOO_LARGE`,
    limit`HTTP | Request body, after decompression | ${size(MAX_BODY_BYTES)} | TOO_LARGE`,
    limit`HTTP | Idle time between requests | ${time(KEEP_ALIVE_TIMEOUT_MS)} | Connection closed`,
    limit`HTTP | \`Idempotency-Key\` | ${contracts.MAX_IDEMPOTENCY_KEY_CHARACTERS} visible ASCII characters | INVALID_ARGUMENT`,
    limit`HTTP | Entity tags in one header | ${MAX_TAGS} | INVALID_ARGUMENT`,
    limit`HTTP | \`reset\` event of a configuration watch | ${size(MAX_HTTP_RESET_BYTES)} | Ends with TOO_LARGE`,
    limit`JSON | Values in a body or Socket.IO message; fields of one object | ${MAX_PARTS}; ${MAX_OBJECT_FIELDS} | INVALID_ARGUMENT`,
    limit`Socket.IO | One message | ${size(Number(SERVER_OPTIONS.maxHttpBufferSize))} | Connection closed`,
    limit`Socket.IO | Watches | ${protocol.MAX_WATCHES_PER_CONNECTION} per connection | TOO_MANY`,
    limit`Socket.IO | \`watchId\` | ${MAX_WATCH_ID_CHARACTERS} characters | INVALID_ARGUMENT`,
    limit`Socket.IO | Settings in one \`config:reset\` | ${size(MAX_RESET_BYTES)} | TOO_LARGE`,
    limit`SDK | Watches per client | ${protocol.MAX_WATCHES_PER_CONNECTION} | TOO_MANY`,
    limit`SDK | One request | ${size(MAX_REQUEST_ESTIMATED_BYTES)} | TOO_LARGE`,
    limit`Client wire | Client name | ${contracts.MAX_CLIENT_NAME_CHARACTERS} characters | INVALID_ARGUMENT`,
    limit`Nest | [Delay of a cron run](jobs.md#cron-jobs) | ${time(MAX_DELAY_MS)}, or the next fire time | Skipped and logged`,
    limit`Nest | [Running work at shutdown](shutdown.md#in-nest) | ${time(DEFAULT_SHUTDOWN_TIMEOUT_MS)} (\`shutdownTimeoutMs\`) | Signals abort; a lock stays held until its function or the process ends`,
    limit`Test kit | [Nodes; one \`advanceTime\`](../guide/testing.md) | ${MAX_VOTERS}; ${time(MAX_ADVANCE_MS)} | INVALID_ARGUMENT`,
    limit`Plug-ins | Options of a store or transport | ${size(MAX_OPTIONS_BYTES)} of JSON | The node exits with code 2`,
    limit`Plug-ins | Command of a custom state machine | ${size(MAX_COMMAND_BYTES)} | \`RangeError\``,
  ],
};
