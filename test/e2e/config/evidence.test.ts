// A warning that stops a pipeline needs evidence.
import { expect, it } from 'vitest';
import { z } from 'zod';
import { Fleet, gate } from '../live/fleet.js';

const FLAG = '{"state":"ENABLED","variants":{"a":1.0,"b":%}}';

it.each([
  ['a.yaml', 'rate: 1.0\nmode: grpc #default\nblank:\nlist: [1.0, {a: no}]\nother: %', 'yaml'],
  ['a.json', '{"rate": 1.0, "list": [{"a": 2.50}, %]}', 'json'],
  ['a.toml', 'other = %\n[section]\nrate = 1.0\nlist = [1.0, { a = 2.50 }]', 'toml'],
  ['a.env', 'MODE=grpc #default\nOTHER=%', 'env'],
  ['a.properties', 'mode="grpc"\nother=%', 'properties'],
  ['flags.json', `{"flags":{"banner":${FLAG}}}`, 'flagd'],
] as const)('a strict import of %s refuses a spelling only in a value that changes', async (fileName, text, format) => {
  const fleet = await Fleet.start();
  const load = (other: string, strict: boolean) =>
    fleet.finish(fleet.config.import(text.replace('%', other), { fileName, format, strict }));
  await expect(load('1', true)).rejects.toMatchObject({ code: 'STRICT_REFUSED' });
  expect((await load('1', false)).warnings).not.toEqual([]);
  for (const other of ['1', '2']) {
    const result = await load(other, true);
    expect([result.warnings, result.notes]).toEqual([[], undefined]);
  }
  const misspelt = format === 'env' ? '3#x' : format === 'properties' ? '"3"' : '3.0';
  await expect(load(misspelt, true)).rejects.toMatchObject({ code: 'STRICT_REFUSED' });
});

it('finds a doubtful spelling among many harmless ones', async () => {
  const fleet = await Fleet.start();
  const text = Array.from({ length: 300 }, (_, index) => `key${index}: 1.0\n`).join('');
  await fleet.finish(fleet.config.import(text, { format: 'yaml' }));
  const strict = (more: string) => fleet.finish(fleet.config.import(text + more, { format: 'yaml', strict: true }));
  expect((await strict('version: "1.10"')).changes).toHaveLength(1);
  await expect(strict('version: 1.10')).rejects.toThrow('1.10 is read as a number');
});

it.each(['crashes', 'shuts down'])(
  'a key is not unused because the instance that declares it %s during the plan',
  async (end) => {
    const fleet = await Fleet.start();
    await fleet.add({ validate: z.object({ max: z.number() }) });
    const never = gate();
    const validate = z
      .object({ max: z.number(), burst: z.number().optional() })
      .refine(async ({ burst }) => burst === undefined || never.passed.then(() => true));
    const { client } = await fleet.add({ validate, hookTimeoutMs: 60_000 });
    const planning = fleet.config.plan([{ key: 'limits/burst', value: 5 }], { timeoutMs: 30_000 });
    await fleet.pass(500);
    if (end === 'crashes') await fleet.finish(fleet.cluster.expireSession(client));
    else await fleet.finish(client.close());
    expect((await fleet.finish(planning)).warnings).toEqual([]);
  },
);
