export { createLmdbStores } from './lmdb-stores.js';
