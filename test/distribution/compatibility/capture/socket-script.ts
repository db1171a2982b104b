import { playSocketScript, type SocketStep } from '../surface/socket-transcript.js';
import type { Files, RunningNode } from './capture-data.js';

const [lease, other] = ['00000000000000aa', '00000000000000bb'];
const setting = { namespace: 'app', key: 'limits/max' };
const note = { author: 'ada', comment: 'why', ifLockHeld: { name: 'job', fencingToken: 2 } };
const ticket = { caller: 'first', waitMs: 0, owner: { host: 'a' }, lockDelayMs: 1_000, holding: [2] };

/** Every event of the Socket.IO API with every field. `until` is the event from the node that ends a step. */
const SCRIPT: readonly SocketStep[] = [
  { event: 'lease:grant', payload: { id: lease, ttlMs: 3_600_000, idempotencyKey: 'a' } },
  { event: 'lease:grant', payload: { id: other, ttlMs: 3_600_000 } },
  { event: 'lease:keepalive', payload: { id: lease } },
  { event: 'lease:keepalive', payload: { id: '00000000000000cc' } },
  { event: 'lock:acquire', payload: { name: 'job', lease, owner: 'me', idempotencyKey: 'b' } },
  { event: 'lock:acquire', payload: { name: 'job', lease: other } },
  { event: 'lock:acquire', payload: { name: 'gpu', lease, mode: 'semaphore', permits: 3, weight: 2, ...ticket } },
  { event: 'lock:acquire', payload: { name: 'catalog', lease, mode: 'shared' } },
  { event: 'lease:keepalive', payload: { id: lease, holding: [2, 999] } },
  { event: 'lock:get', payload: { name: 'gpu' } },
  { event: 'lock:release', payload: { name: 'gpu', lease, caller: 'first', idempotencyKey: 'c' } },
  { event: 'lease:get', payload: { id: lease } },
  { event: 'config:set', payload: { ...setting, value: 1, ifRevision: 0, idempotencyKey: 'd', ...note } },
  { event: 'config:set', payload: { ...setting, value: 2, ifRevision: 0 } },
  { event: 'config:set', payload: { namespace: 'app', key: 'password', value: 'hush', secret: true } },
  { event: 'config:get', payload: { ...setting, revision: 6, reveal: false } },
  { event: 'config:list', payload: { namespace: 'app', prefix: 'pass', reveal: true } },
  { event: 'config:watch', payload: { namespace: 'app', snapshot: true, watchId: 'w' }, until: 'config:reset' },
  {
    event: 'config:delete',
    payload: { ...setting, ifRevision: 6, idempotencyKey: 'e', ...note },
    until: 'config:changes',
  },
  { event: 'watch:cancel', payload: { watchId: 'w' } },
  {
    event: 'config:watch',
    payload: { namespace: 'app', prefix: 'pass', fromRevision: 7, reveal: true },
    until: 'config:changes',
  },
  { event: 'config:watch', payload: { namespace: 'none', fromRevision: 7, historyId: '1' }, until: 'config:reset' },
  { event: 'election:watch', payload: { name: 'cron', watchId: 'e' }, until: 'election:leader' },
  {
    event: 'election:campaign',
    payload: { name: 'cron', lease, waitMs: 0, value: 1, idempotencyKey: 'f' },
    until: 'election:leader',
  },
  {
    event: 'election:proclaim',
    payload: { name: 'cron', lease, value: 2, idempotencyKey: 'g' },
    until: 'election:leader',
  },
  { event: 'election:get', payload: { name: 'cron' } },
  { event: 'election:resign', payload: { name: 'cron', lease, idempotencyKey: 'h' }, until: 'election:leader' },
  { event: 'lease:revoke', payload: { id: lease, idempotencyKey: 'i' } },
  { event: 'lease:get', payload: { id: lease }, withoutAcknowledgement: true, until: 'exception' },
  { post: '/v1/auth/enable', until: 'watch:ended' },
];

export async function captureSocketApi([node]: readonly RunningNode[]): Promise<Files> {
  return { 'socket-io.json': await playSocketScript(node?.url ?? '', SCRIPT) };
}
