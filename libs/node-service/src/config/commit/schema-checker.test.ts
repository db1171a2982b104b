import { describe, expect, it } from 'vitest';
import { inProcessJobs, ValidatorCache, type ConfigJob, type JobInput } from '@latchkey/config/jobs';
import { Scheduler } from '@latchkey/scheduler';
import { SchemaChecker } from './schema-checker.js';

const times = <Item>(length: number, item: (index: number) => Item) =>
  Array.from({ length }, (_, index) => item(index));
const HEAVY = { type: 'integer', description: 'x'.repeat(2_000) };

/** Every schema covers every key. `answer` stands in for the child processes. */
function checkerOf(schemas: unknown[], answer?: (input: JobInput<'validateValues'>) => unknown) {
  const stored = schemas.map((schema, n) => ({
    prefix: `config/app/${'k'.repeat(n)}`,
    schema: JSON.stringify(schema),
  }));
  const inProcess = inProcessJobs(new ValidatorCache());
  const jobSizes: number[] = [];
  const run = async (job: ConfigJob<'validateValues'>) => {
    const input = await job.input();
    jobSizes.push(input.values.ends.length);
    return answer?.(input) ?? inProcess.run(job);
  };
  const checker = new SchemaChecker({
    reader: { configSchemas: { covering: () => stored, below: () => [] } },
    jobs: { run },
    scheduler: new Scheduler({ nowMs: () => 0, defer: setImmediate }),
  } as never);
  const check = (values: unknown[]) =>
    checker.check([values.map((value, n) => ({ key: `config/app/k${n}`, value: Buffer.from(JSON.stringify(value)) }))]);
  return { check, jobSizes };
}

describe('the event loop', () => {
  it('checks a small value under a small schema at once', () => {
    const { check } = checkerOf([{ type: 'string', pattern: '^https://' }]);
    expect(check(['https://a'])).toMatchObject([{ verdict: 'valid' }]);
    expect(check(['ftp://a'])).toMatchObject([{ verdict: 'invalid' }]);
  });

  it.each([
    ['a long schema', HEAVY, 1],
    ['a pattern with flags', { pattern: '(?i)a' }, 'A'],
    ['a counted repeat', { pattern: '[a-z]{1,1000}$' }, 'a'],
    ['a Unicode class', { patternProperties: { '\\p{L}': true } }, {}],
    ['a long pattern', { pattern: 'a?'.repeat(200) }, 'a'],
    ['a long match', { pattern: '^[a-z]+$' }, 'a'.repeat(10_000)],
    ['a large value', true, 'a'.repeat(20_000)],
    ['many steps', { items: { anyOf: [false, true] } }, times(1_000, () => 1)],
  ])('leaves %s to a job', async (_, schema, value) => {
    const { check, jobSizes } = checkerOf([schema]);
    expect(await check([value])).toMatchObject([{ verdict: 'valid' }]);
    expect(jobSizes).toEqual([1]);
  });
});

describe('jobs', () => {
  it('take many values each, and their violations are listed in order with the others', async () => {
    const { check, jobSizes } = checkerOf([HEAVY, { minLength: 2 }]);
    const [findings] = await check(times(2_500, () => 'x'));
    const { violations, violationCount } = JSON.parse(JSON.stringify(findings?.error().details));
    expect([jobSizes, violationCount, violations.length]).toEqual([[1_000, 1_000, 500], 5_000, 100]);
    expect(violations.slice(0, 3).map(({ key, rule }: Record<string, string>) => `${key} ${rule}`)).toEqual([
      'k0 type',
      'k0 minLength',
      'k1 type',
    ]);
  });

  it('blame a limit on the value that exceeds it, and then stop', async () => {
    const answer = ({ values }: JobInput<'validateValues'>) =>
      values.bytes.includes('7'.charCodeAt(0)) ? { type: 'exceeded', limit: '30 s' } : undefined;
    const { check, jobSizes } = checkerOf([HEAVY], answer);
    const [findings] = await check([1, 7, 7]);
    expect(findings?.error().message).toMatch(
      /^refused by the schema: k1 cannot be validated within 30 s.*\(budget\)$/,
    );
    expect(jobSizes).toEqual([3, 1, 1]);
  });

  it('hold a limited amount of values, of which large ones leave room for small ones', async () => {
    const { check } = checkerOf([HEAVY], ({ values }) => (values.bytes.length > 1 ? new Promise(() => {}) : undefined));
    const large = ['x'.repeat(512 * 1024)];
    for (let count = 0; count < 64; count += 1) void check(large);
    await expect(check(large)).rejects.toMatchObject({ body: { code: 'OVERLOADED' } });
    expect(await check([1])).toMatchObject([{ verdict: 'valid' }]);
  });
});
