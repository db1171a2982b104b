// The law: what a program declares takes effect, or is refused with a clear error before any work starts.
import { rm } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import type { TestCluster } from '@latchkey/testing';
import { hasCode } from './errors/latchkey-error.js';
import { NEST_SUBJECTS } from './nest/test-support/public-calls.js';
import type { Subject } from './test-support/call-subject.js';
import { FILE, SUBJECTS } from './test-support/public-calls.js';
import { startVirtualCluster } from './test-support/virtual-cluster.js';
import { mistakesOf, unknownOptionsOf, validCallsOf, type Attempt } from './test-support/wrong-values.js';

const SEED = 7;
/** For each call. `WRONG_VALUES=all` tries every mistake. */
const SAMPLE_SIZE = process.env['WRONG_VALUES'] === 'all' ? Infinity : 40;
const STEP_MS = 50;
let cluster: TestCluster;

beforeEach(async () => {
  cluster = await startVirtualCluster();
  return () => rm(FILE, { force: true });
});

async function asTimePasses<Result>(work: Promise<Result>): Promise<Result> {
  const state = { isSettled: false };
  void Promise.allSettled([work]).then(() => (state.isSettled = true));
  await setImmediate();
  while (!state.isSettled) await Promise.all([cluster.advanceTime(STEP_MS), setImmediate()]);
  return work;
}

/** Calls a method of a new subject, and uses the result. Resolves to the error, if there is one. */
async function errorOf(subject: Subject, method: string, args: readonly unknown[]) {
  const client = await cluster.connect();
  const target = await asTimePasses(Promise.resolve(subject.open(client, cluster, method)));
  const outcome: { error?: unknown } = {};
  const call = async (): Promise<unknown> => {
    const result = Reflect.apply(Reflect.get(target, method), target, args);
    return subject.use?.[method] === undefined ? result : subject.use[method](result, client);
  };
  await asTimePasses(call()).catch((error: unknown) => (outcome.error = error));
  await client.close();
  return outcome.error;
}

const ALL = { ...SUBJECTS, ...NEST_SUBJECTS };
/** A valid value for each option of any call. In another call, it is a misplaced one. */
const ALL_OPTIONS: Readonly<Record<string, unknown>> = Object.assign(
  {},
  ...Object.values(ALL).flatMap(({ samples }) =>
    Object.values(samples).map(({ options }) => (options === 'none' ? {} : options)),
  ),
);

async function sampleOf(attempts: Attempt[]): Promise<Attempt[]> {
  const size = Math.min(SAMPLE_SIZE, attempts.length);
  const chosen = fc.shuffledSubarray(attempts, { minLength: size, maxLength: size });
  return (await fc.sample(chosen, { seed: SEED, numRuns: 1 })).flat();
}

describe.each(Object.entries(ALL))('%s', (_name, subject) => {
  it.each(Object.entries(subject.samples))('%s', { timeout: 120_000 }, async (method, sample) => {
    const isRefusal = (error: unknown): boolean =>
      hasCode(error, 'INVALID_ARGUMENT') || (subject.refusal?.test(String(error)) ?? false);
    /** The options that are refused even with a valid value, as when they need another. */
    const refusedAnyway = new Set<string | number>();
    for (const { place, args } of validCallsOf(sample)) {
      const error = await errorOf(subject, method, args);
      if (isRefusal(error)) refusedAnyway.add(place);
      expect(String(error)).not.toMatch(/has no option|, but is /);
    }
    expect(refusedAnyway).not.toContain('none');

    const silent: string[] = [];
    for (const { label, place, args } of await sampleOf(mistakesOf(sample))) {
      const error = await errorOf(subject, method, args);
      const isRefused =
        isRefusal(error) &&
        (!refusedAnyway.has(place) ||
          String(error).includes(String(place)) ||
          /plain data|a function/.test(String(error)));
      if (!isRefused) silent.push(`${label}: ${inspect(Object(error).message ?? 'no error')}`);
    }
    for (const { label, place, args } of await sampleOf(unknownOptionsOf(sample, ALL_OPTIONS))) {
      const error = await errorOf(subject, method, args);
      if (!isRefusal(error) || !String(error).includes(String(place)))
        silent.push(`${label}: ${inspect(Object(error).message ?? 'no error')}`);
    }
    expect(silent).toEqual([]);
  });
});
