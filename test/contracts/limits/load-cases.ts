import { once } from 'node:events';
import { expect } from 'vitest';
import { settled, type Answer } from './fronts.js';
import { KIB, MIB, type Scenario } from './limit-case.js';
import { put, times } from './probes.js';
import { head } from './raw-http.js';
import { fillKeys } from './state-cases.js';
import { PATIENT, TRANSPORTS, type Target } from './target.js';

type Response = { readonly ok: boolean; readonly error?: Answer };

export const refused = (code: string, limit: number): object => ({
  code,
  message: expect.stringMatching(new RegExp(`\\b${limit}\\b`)),
});

/** All but the last request succeed. */
function expectLastRefused(responses: readonly Response[], code: string): void {
  expect(responses.filter(({ ok }) => !ok)).toMatchObject([{ error: refused(code, responses.length - 1) }]);
}

async function pages(target: Target): Promise<void> {
  await fillKeys(10_001, target);
  const page = (body: object) => Object.values(body).find(Array.isArray)?.length + `, more: ${Object(body).more}`;
  const bodies = [
    (await target.http('GET /v1/config/wide')).body,
    (await target.http('GET /v1/kv?prefix=config/wide/&keysOnly=true')).body,
    Object(await (await target.wire()).start({ op: 'range', range: { prefix: 'config/wide/' } }).answer).result,
  ];
  for (const transport of TRANSPORTS)
    bodies.push((await (await target.socketIo(transport)).emitWithAck('config:list', { namespace: 'wide' })).result);
  expect(bodies.map(page)).toEqual(bodies.map(() => '10000, more: true'));
  expect(await (await target.sdk()).config('wide').getAll()).toHaveLength(10_001);
}

async function socketWatches(target: Target): Promise<void> {
  for (const transport of TRANSPORTS) {
    const socket = await target.socketIo(transport);
    const watches = times(1_001, (index) =>
      socket.emitWithAck('config:watch', { namespace: 'idle', watchId: `w${index}` }),
    );
    expectLastRefused(await Promise.all(watches), 'TOO_MANY');
    socket.close();
  }
}

async function sdkWatches(target: Target): Promise<void> {
  const [wire, sdk] = [await target.wire(), await target.sdk()];
  expectLastRefused(await wire.ask(times(1_001, () => ({ op: 'watch', range: { key: 'idle' } }))), 'TOO_MANY');
  const answers = await Promise.all(times(1_001, () => settled(() => sdk.kv.watch('idle').opened)));
  expect(answers.filter(({ code }) => code !== 'ok')).toMatchObject([refused('TOO_MANY', 1_000)]);
  wire.close();
  await sdk.close();
}

async function configRequests(target: Target): Promise<void> {
  const wire = await target.wire();
  expectLastRefused(await wire.ask(times(17, () => ({ op: 'configSchemas', namespace: 'idle' }))), 'OVERLOADED');
}

/** A held lock, and the fields of a request that waits for it. */
async function contended(target: Target, name: string): Promise<object> {
  const leases = await Promise.all(times(2, () => target.http('POST /v1/leases', { ttlMs: 3_600_000 })));
  const [holder, lease] = leases.map(({ body }) => body['id']);
  await target.http(`POST /v1/locks/${name}/acquire`, { lease: holder });
  return { name, lease, waitMs: 3_600_000 };
}

async function socketAcquires(target: Target): Promise<void> {
  const [socket, fields] = [await target.socketIo('websocket'), await contended(target, 'socket')];
  const first = new Promise((resolve) =>
    times(8_193, (index) => socket.emit('lock:acquire', fields, (answer: Response) => resolve({ index, ...answer }))),
  );
  expect(await first).toMatchObject({ index: 8_192, error: refused('OVERLOADED', 8_192) });
  socket.close();
}

async function wireAcquires(target: Target): Promise<void> {
  const [wire, fields] = [await target.wire(), await contended(target, 'wire')];
  const request = { op: 'acquire', space: 'locks', ...fields };
  const waits = times(8, () => wire.ask(times(1_024, () => request)));
  expect(await Promise.race([...waits, wire.start(request).answer])).toMatchObject({
    error: refused('OVERLOADED', 8_192),
  });
  wire.close();
}

/** Each character takes six bytes in JSON, so that a response is more than the kernel buffers. */
async function unreadResponses(target: Target): Promise<void> {
  const wire = await target.wire();
  await wire.ask(times(5, (index) => put(`unread/${index}`, '\u0001'.repeat(500 * KIB)).wire ?? {}));
  const readers = [];
  let answer = await target.http('GET /v1/kv/absent');
  while (answer.status === 404 && readers.length < 20) {
    const reader = await target.raw();
    readers.push(reader);
    reader.write(head('GET /v1/kv?prefix=unread/'));
    await once(reader, 'readable');
    answer = await target.http('GET /v1/kv/absent');
  }
  expect(answer).toMatchObject({ status: 503, body: refused('OVERLOADED', 64 * MIB) });
  expect(readers.length).toBeGreaterThanOrEqual(5);
  for (const reader of readers) reader.destroy();
  await expect.poll(() => target.http('GET /v1/kv/absent'), PATIENT).toMatchObject({ status: 404 });
}

/** One burst asks for more than may be queued, so the client cannot have read any of it yet. */
function expectBurstCut(responses: readonly Response[]): void {
  const errors = responses.flatMap(({ error }) => error ?? []);
  expect(responses.length - errors.length).toBeGreaterThanOrEqual(32);
  expect(errors.at(-1)).toMatchObject(refused('OVERLOADED', 16 * MIB));
}

const BURST = 48;
const fillBurst = (target: Target) => target.http('PUT /v1/config/burst/x', { value: 'x'.repeat(500 * KIB) });

async function socketBacklog(target: Target): Promise<void> {
  await fillBurst(target);
  for (const transport of TRANSPORTS) {
    const socket = await target.socketIo(transport);
    expectBurstCut(
      await Promise.all(times(BURST, () => socket.emitWithAck('config:get', { namespace: 'burst', key: 'x' }))),
    );
  }
}

async function wireBacklog(target: Target): Promise<void> {
  await fillBurst(target);
  expectBurstCut(await (await target.wire()).ask(times(BURST, () => ({ op: 'get', key: 'config/burst/x' }))));
}

async function auditTargets(target: Target): Promise<void> {
  const success = times(128, (index) => ({ op: 'put', key: `config/audited${index}/x`, value: '1' }));
  await target.http('POST /v1/txn', { success });
  const { entries } = Object((await target.http('GET /v1/audit?limit=34')).body);
  expect(entries[0]).toMatchObject({ target: '*', detail: expect.stringMatching(/^.{850,900} and \d+ more$/) });
  expect([entries[1].target, entries[32].target]).toEqual(['audited31', 'audited0']);
}

/** Limits on what is in progress, or in one response, at once. */
export const LOAD_CASES: readonly Scenario[] = [
  ['Data: One page', pages],
  ['Audit: Targets', auditTargets],
  ['Socket.IO: Watches', socketWatches],
  ['SDK: Watches', sdkWatches],
  ['Config: Diffs, rollbacks', configRequests],
  ['Socket.IO: Pending requests', socketAcquires],
  ['Client wire: Pending requests', wireAcquires],
  ['HTTP: Unread responses', unreadResponses],
  ['Socket.IO: Data queued', socketBacklog],
  ['Client wire: Unread responses', wireBacklog],
];
