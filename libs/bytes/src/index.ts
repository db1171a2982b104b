export { ByteReader } from './byte-reader.js';
export { MAX_VARINT_BYTES, varintSize, writeVarint } from './varint.js';
export { isBefore } from './byte-order.js';
