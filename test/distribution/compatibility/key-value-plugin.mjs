// A storage plug-in that keeps its pairs in one JSON file. The option `replica` is the URL of a build's `latchkey/replica`.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const hex = (bytes) => bytes?.toString('hex');
const bytesOf = (text) => (text === undefined ? null : Buffer.from(text, 'hex'));

export async function createStores(context) {
  const { storesFromKeyValue } = await import(context.options.replica);
  const path = join(context.dataDir, 'pairs.json');
  // In hexadecimal, which sorts as the bytes do.
  const pairs = new Map(existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : []);
  const store = {
    get: (keys) => keys.map((key) => bytesOf(pairs.get(hex(key)))),
    scan: ({ start, end, limit }) =>
      [...pairs.keys()]
        .filter((key) => key >= hex(start) && key < hex(end))
        .sort((a, b) => (a < b ? -1 : 1))
        .slice(0, limit)
        .map((key) => ({ key: bytesOf(key), value: bytesOf(pairs.get(key)) })),
    write(changes, condition) {
      if (pairs.get(hex(condition.key)) !== hex(condition.value)) return false;
      for (const { key, value } of changes) {
        if (value === null) pairs.delete(hex(key));
        else pairs.set(hex(key), hex(value));
      }
      writeFileSync(`${path}.partial`, JSON.stringify([...pairs]));
      renameSync(`${path}.partial`, path);
      return true;
    },
  };
  return storesFromKeyValue(store, context);
}
