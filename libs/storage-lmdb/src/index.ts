export { createLmdbStores } from './lmdb-stores.js';
export { openStoppedLmdbStore } from './open-stopped-store.js';
export { encodeRecord, placeRecord } from './segments/segment-format.js';
