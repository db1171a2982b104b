import { BehaviorSubject, concat, delay, EMPTY, NEVER, of, Subject, throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { appliedBy, healthOf, refuseGeneratorFunction } from './hook-results.js';

const verdictOf = (returned: unknown): Promise<unknown> => healthOf(returned, 60_000).catch(String);

describe('the result of a health hook', () => {
  it.each<[unknown]>([
    [true],
    [undefined],
    [new BehaviorSubject(true)],
    [Promise.resolve(of(true, true).pipe(delay(1)))],
  ])('passes as %o', async (returned) => expect(await verdictOf(returned)).toBe(true));

  it.each<[unknown]>([
    [false],
    [null],
    [0],
    [1],
    [200],
    [''],
    ['ok'],
    [{ status: 'up' }],
    [[]],
    [[true]],
    [() => true],
  ])('fails with %o, however it is delivered', async (result) => {
    const late = concat(of(true), of(result).pipe(delay(1)), of(true));
    for (const returned of [result, Promise.resolve(result), new BehaviorSubject(result), late])
      expect(await verdictOf(returned)).toBe(result);
  });

  it.each<[string, unknown]>([
    ['completed without a value', EMPTY],
    [
      'late',
      concat(
        of(true).pipe(delay(1)),
        throwError(() => new Error('late')),
      ),
    ],
    ['is a generator, whose code never ran', (async function* () {})()],
  ])('fails with the error "%s"', async (reason, returned) => {
    expect(await verdictOf(returned)).toContain(reason);
  });

  it('fails, and is unsubscribed from, if it never completes', async () => {
    const subject = new BehaviorSubject(true);
    await expect(healthOf(subject.asObservable(), 1)).rejects.toThrow('did not complete within 1 ms');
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
