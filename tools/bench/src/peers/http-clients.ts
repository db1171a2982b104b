import { JsonConnection } from '../../../../test/support/measuring/json-connection.js';
import type { KeyValueClient } from './system.js';

const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString('base64');

export function latchkeyHttpClient(url: string): KeyValueClient {
  const connection = new JsonConnection(url);
  return {
    put: (key, value) => connection.call('PUT', `/v1/kv/${key}`, { valueBase64: base64(value) }),
    get: async (key) => {
      const entry = await connection.call<{ value: string } | { valueBase64: string }>('GET', `/v1/kv/${key}`);
      return 'valueBase64' in entry ? Buffer.from(entry.valueBase64, 'base64') : Buffer.from(entry.value);
    },
    close: () => connection.close(),
  };
}

/** etcd's JSON gateway. */
export function etcdHttpClient(url: string): KeyValueClient {
  const connection = new JsonConnection(url);
  return {
    put: (key, value) => connection.call('POST', '/v3/kv/put', { key: base64(key), value: base64(value) }),
    get: async (key) => {
      const { kvs } = await connection.call<{ kvs?: [{ value: string }] }>('POST', '/v3/kv/range', {
        key: base64(key),
      });
      return kvs === undefined ? null : Buffer.from(kvs[0].value, 'base64');
    },
    close: () => connection.close(),
  };
}
