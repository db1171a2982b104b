import { randomBytes } from 'node:crypto';
import type { Caller } from '../caller.js';
import { times, type LimitCase } from '../limit-case.js';
import { changeSettings, keyOf } from '../sample-data.js';
import { DAY_MS, expectCount, keyCountOf } from './write-data.js';

const MAX_OWNER_NUMBERS = 2_047;
const MAX_LOCK_NAMES = 256;
/** Two bytes each, so that a list of them is the largest and the densest value. */
const VALUE_SIZES = { tenfold: 1_000, limit: 262_000 };

const numbers = (count: number): number[] => times(count, () => 1);
const owner = numbers(MAX_OWNER_NUMBERS);
const grant = async (caller: Caller): Promise<string> =>
  (await caller.http<{ id: string }>('POST /v1/leases', { ttlMs: DAY_MS })).id;

/** The writes of HTTP and of the Socket.IO API with their largest payloads. Their largest effects are measured over the SDK's wire. */
export const FRONT_WRITE_CASES: readonly LimitCase[] = [
  {
    name: 'http-locks',
    drives: [
      'POST /v1/leases',
      'POST /v1/locks/-/acquire-all',
      'POST /v1/locks/{}/acquire',
      'PUT /v1/leases/{}/keepalive',
      'PUT /v1/leases/{}/ttl',
      'POST /v1/locks/{}/release',
      'DELETE /v1/locks/{}',
      'DELETE /v1/leases/{}',
    ],
    unit: 'locks with the largest owner',
    sizes: { tenfold: 128, limit: 9_984 },
    prepare:
      ({ caller }, size) =>
      async () => {
        const lease = await grant(caller);
        const holding: number[] = [];
        for (let first = 0; first < size; first += MAX_LOCK_NAMES) {
          const body = { lease, owner, names: times(MAX_LOCK_NAMES, (index) => keyOf('l', first + index)) };
          holding.push(
            (await caller.http<{ fencingToken: number }>('POST /v1/locks/-/acquire-all', body)).fencingToken,
          );
        }
        await caller.http('POST /v1/locks/{one}/acquire', { lease, owner });
        await caller.http(`PUT /v1/leases/{${lease}}/keepalive`, { holding });
        await caller.http(`PUT /v1/leases/{${lease}}/ttl`, { ttlMs: DAY_MS });
        await caller.http('POST /v1/locks/{one}/release', { lease });
        await caller.http(`DELETE /v1/locks/{${keyOf('l', 0)}}`);
        await caller.http(`DELETE /v1/leases/{${lease}}`);
        expectCount('keys left', await keyCountOf(caller), 0);
      },
  },
  {
    name: 'http-values',
    drives: [
      'POST /v1/elections/{}/campaign',
      'POST /v1/elections/{}/proclaim',
      'POST /v1/elections/{}/resign',
      'DELETE /v1/elections/{}',
      'POST /v1/config/{}/{}/rollback',
      'DELETE /v1/config/{}/{}',
      'DELETE /v1/kv/{}',
    ],
    unit: 'numbers in a value',
    sizes: VALUE_SIZES,
    prepare: async ({ caller }, size) => {
      const [lease, value] = [await grant(caller), numbers(size)];
      const { revision } = await caller.http<{ revision: number }>('PUT /v1/config/{app}/{a}', { value });
      await caller.http('PUT /v1/kv/{a}', { value: JSON.stringify(value) });
      return async () => {
        await caller.http('POST /v1/elections/{e}/campaign', { lease, value });
        await caller.http('POST /v1/elections/{e}/proclaim', { lease, value });
        await caller.http('POST /v1/elections/{e}/resign', { lease });
        await caller.http('POST /v1/elections/{e}/campaign', { lease, value });
        await caller.http('DELETE /v1/elections/{e}');
        await caller.http('DELETE /v1/config/{app}/{a}');
        await caller.http('POST /v1/config/{app}/{a}/rollback', { revision });
        await caller.http('DELETE /v1/kv/{a}');
      };
    },
  },
  {
    name: 'http-namespace',
    drives: [
      'POST /v1/config/{}/rollback',
      'POST /v1/config/{}/-/undo',
      'POST /v1/secrets/reencrypt',
      'PUT /v1/config/{}/-/retention',
      'POST /v1/config/{}/-/purge',
      'POST /v1/compact',
    ],
    unit: 'settings',
    sizes: { tenfold: 100, limit: 10_000 },
    settings: { LATCHKEY_ENCRYPTION_KEYS: `bench:${randomBytes(32).toString('base64')}` },
    prepare: async ({ caller }, size) => {
      await changeSettings(caller, 'app', size, 'x'.repeat(100));
      const { revision } = await caller.http<{ revision: number }>('GET /v1/status');
      await changeSettings(caller, 'app', size, 'y'.repeat(100));
      return async () => {
        const rollback = await caller.http<{ revision: number }>('POST /v1/config/{app}/rollback', { revision });
        await caller.http('POST /v1/config/{app}/-/undo', { revision: rollback.revision });
        await caller.http('POST /v1/secrets/reencrypt');
        await caller.http('PUT /v1/config/{app}/-/retention', { versions: 2 });
        await caller.http('POST /v1/config/{app}/-/purge', {});
        await caller.http('POST /v1/compact', { revision: revision + 2 });
      };
    },
  },
  {
    name: 'socket-writes',
    drives: [
      'lease:grant',
      'lock:acquire',
      'lease:keepalive',
      'lock:release',
      'election:campaign',
      'election:proclaim',
      'election:resign',
      'config:delete',
      'watch:cancel',
      'lease:revoke',
    ],
    unit: 'numbers in a value',
    sizes: VALUE_SIZES,
    prepare: async ({ caller }, size) => {
      const [socket, value] = [await caller.socket(), numbers(size)];
      await caller.http('PUT /v1/config/{app}/{a}', { value });
      await caller.emit(socket, 'config:watch', { watchId: 'w', namespace: 'app' });
      return async () => {
        const granted = await caller.emit<{ result: { id: string } }>(socket, 'lease:grant', { ttlMs: DAY_MS });
        const lease = granted.result.id;
        await caller.emit(socket, 'lock:acquire', { name: 'l', lease, owner });
        await caller.emit(socket, 'lease:keepalive', { id: lease, holding: times(10_000, (index) => index + 1) });
        await caller.emit(socket, 'lock:release', { name: 'l', lease });
        await caller.emit(socket, 'election:campaign', { name: 'e', lease, value });
        await caller.emit(socket, 'election:proclaim', { name: 'e', lease, value });
        await caller.emit(socket, 'election:resign', { name: 'e', lease });
        await caller.emit(socket, 'config:delete', { namespace: 'app', key: 'a' });
        await caller.emit(socket, 'watch:cancel', { watchId: 'w' });
        await caller.emit(socket, 'lease:revoke', { id: lease });
      };
    },
  },
  {
    name: 'pages',
    drives: ['GET /docs', 'GET /docs/{}', 'GET /ui', 'GET /ui/{}'],
    unit: 'first visits at once',
    sizes: { limit: 100 },
    prepare: ({ caller }, size) => {
      const paths = ['/docs', '/docs/{openapi.json}', '/docs/{swagger-ui-bundle.js}', '/ui', '/ui/{index.html}'];
      return () => Promise.all(times(size, () => paths.map((path) => caller.http(`GET ${path}`))).flat());
    },
  },
];
