import { Agent, request } from 'node:http';
import type { KeyValueClient } from './system.js';

/** JSON over one keep-alive connection. `fetch` would cost the client more CPU than the request costs the server. */
export class JsonConnection {
  // The agent honours the server's keep-alive timeout only if it has a timeout of its own.
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1, timeout: 60_000 });

  constructor(private readonly url: string) {}

  async call<Body>(method: string, path: string, body?: object): Promise<Body> {
    const options = { method, agent: this.#agent, headers: { 'content-type': 'application/json' } };
    const json = await new Promise<string>((resolve, reject) => {
      const sent = request(this.url + path, options, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
        response.on('error', reject).on('end', () => {
          if (response.statusCode === 200 || response.statusCode === 201) resolve(text);
          else reject(new Error(`${method} ${path} returned ${response.statusCode}: ${text}`));
        });
      });
      sent.on('error', reject).end(JSON.stringify(body));
    });
    return JSON.parse(json) as Body;
  }

  close(): Promise<void> {
    this.#agent.destroy();
    return Promise.resolve();
  }
}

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
