import type { ConfigFormat } from './config-requests.js';

export const CONFIG_FORMATS: readonly ConfigFormat[] = ['json', 'yaml', 'env', 'properties', 'toml'];

/** Settings that one change, import or rollback may write. */
export const MAX_CHANGE_KEYS = 10_000;
/** Their keys and values together: a change is one log entry. */
export const MAX_CHANGE_BYTES = 1_280 * 1024;
export const MAX_CONFIG_FILE_BYTES = 1_536 * 1024;
export const MAX_SCHEMA_BYTES = 64 * 1024;
export const MAX_AUTHOR_BYTES = 128;
export const MAX_COMMENT_BYTES = 1_024;
export const MAX_KEPT_VERSIONS = 1_000;
