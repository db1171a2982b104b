import { spawnSync } from 'node:child_process';
import { BehaviorSubject, concat, delay, EMPTY, NEVER, of, Subject, throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { unhealthyResult } from './health-guess.js';
import { appliedBy, refuseGeneratorFunction, valuesOf } from './hook-results.js';

const [UP, DOWN] = [{ status: 'up' }, { status: 'down', message: 'postgres://user:password@db' }];
const exit = (code: number) => spawnSync(process.execPath, ['--eval', `process.exit(${code})`]);
const verdictOf = (returned: unknown): Promise<unknown> => valuesOf(returned, 60_000).then(unhealthyResult, String);

describe('the result of a health hook', () => {
  it.each<[unknown]>([
    [true],
    [undefined],
    [{ db: UP, cache: { status: 'degraded' } }],
    [{ status: 'ok', info: {}, details: {} }],
    [new Response()],
    [new BehaviorSubject(true)],
    [[true, Promise.resolve({ db: UP })]],
    [Promise.resolve(of(true, true).pipe(delay(1)))],
    [exit(0)],
    [{ exitCode: 0, signalCode: null, stderr: 'a warning' }],
    [{ db: Promise.resolve([{ id: 1 }]), api: new Response(), disk: exit(0) }],
    [{ ok: true, worker: new Promise(() => undefined) }],
    [[[null, 'PONG']]],
    [
      [
        [null, 'any value'],
        [null, null],
      ],
    ],
  ])('passes as %o', async (returned) => {
    expect(await verdictOf(returned)).toBeNull();
  });

  it.each<[string, unknown]>([
    ['false', false],
    ['null', null],
    ['503', 503],
    ['"down" instead of true', 'down'],
    ['db: down', { cache: UP, db: DOWN }],
    ['db: down', { status: 'ok', details: { db: DOWN } }],
    ['status: down', { status: DOWN }],
    ['the status error', { status: 'error', error: { db: DOWN } }],
    ['the status shutting_down', { status: 'shutting_down' }],
    ['ok: false', new Response(null, { status: 503 })],
    ['healthy: false', { healthy: false }],
    ['false', new BehaviorSubject(false)],
    ['db: down', [true, { db: DOWN }]],
    ['an error', { error: DOWN.message }],
    ['neither true nor a result of Terminus', new Error('returned')],
    ['neither true nor a result of Terminus', () => true],
    ['false', [true, Promise.resolve(false)]],
    ['false', concat(of(true), of(false).pipe(delay(1)), of(true))],
    ['no value', EMPTY],
    ['the exit code 1', exit(1)],
    ['the exit code 1', { exitCode: 1 }],
    ['the exit code 2', { code: 2, stdout: '', stderr: 'full' }],
    ['a process without an exit code', spawnSync('/no/such/program')],
    ['a process without an exit code', { exitCode: null, signalCode: 'SIGKILL' }],
    ['disk: the exit code 1', { disk: exit(1) }],
    ['db: false', { db: Promise.resolve(false) }],
    ['db: false', new Map([['db', of(false)]])],
    ['db: no value', { db: EMPTY }],
    ['checks: db: down', { checks: { db: Promise.resolve('down') } }],
    ['api: ok: false', { api: Promise.resolve(new Response(null, { status: 503 })) }],
    ['api: 503', { api: Object.assign(Object.create(Object.create({})), { statusCode: 503 }) }],
    ['neither true nor a result of Terminus', [[new Error('READONLY'), null]]],
    ['null', [null, 'PONG']],
    ['db: ECONNREFUSED', { db: 'ECONNREFUSED' }],
    ['the status 503', { code: 503 }],
    ['output: DOWN', Buffer.from('DOWN\n')],
    ['false', new Set([true, false])],
    [
      'Error: late',
      concat(
        of(true).pipe(delay(1)),
        throwError(() => new Error('late')),
      ),
    ],
    ['Error: it is a generator, whose code never ran; use an async function', (async function* () {})()],
  ])('fails with "%s" (%#)', async (reason, returned) => {
    expect(await verdictOf(returned)).toBe(reason);
  });

  it('runs a query that starts only when it is awaited', async () => {
    // oxlint-disable-next-line unicorn/no-thenable -- a query builder
    const query = { then: (_resolve: unknown, reject: (error: Error) => void) => reject(new Error('refused')) };
    expect([await verdictOf([query]), await verdictOf({ db: query })]).toEqual(['Error: refused', 'Error: refused']);
  });

  it('fails, and is unsubscribed from, if it never completes', async () => {
    const subject = new BehaviorSubject(true);
    await expect(valuesOf(subject.asObservable(), 1)).rejects.toThrow('did not complete within 1 ms');
    expect(subject.observed).toBe(false);
  });
});

it('accepts a stream from an apply hook with a warning, but not work that hangs or fails later', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const subject = new Subject();
  await appliedBy([subject, concat(of(1), NEVER)], 20);
  expect([subject.observed, warn.mock.calls[0]?.[0]]).toEqual([false, expect.stringContaining('does not complete')]);
  warn.mockRestore();
  await expect(appliedBy(NEVER, 20)).rejects.toThrow('did not complete');
  const failing = concat(
    of(1).pipe(delay(1)),
    throwError(() => new Error('late')),
  );
  await expect(appliedBy(failing, 60_000)).rejects.toThrow('late');
});

it.each([function* () {}, async function* () {}])('refuses an apply hook that is a generator (%#)', (hook) => {
  expect(() => refuseGeneratorFunction(hook)).toThrow('never ran');
});

it("waits for the Observables in an apply hook's list, but not for the workers that it has started", async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const worker = new Promise(() => undefined);
  await expect(appliedBy([worker, of(1)], 60_000)).resolves.toBeUndefined();
  await expect(appliedBy([worker, throwError(() => new Error('full'))], 60_000)).rejects.toThrow('full');
  expect(warn.mock.calls).toEqual([[expect.stringContaining('return Promise.all'), expect.anything()]]);
});
