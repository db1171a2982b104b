import { connect, type Latchkey } from '@latchkey/sdk';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { summarize } from '../statistics.js';

const IMPORT_ROUNDS = 5;
const WRITE_ROUNDS = 2_000;
const VALUE = { host: 'db1', port: 5432 };
const SCHEMA = {
  required: ['host', 'port'],
  properties: { host: { type: 'string', pattern: '^[a-z0-9]+$' }, port: { type: 'integer', maximum: 65_535 } },
};

type Call = (round: number) => Promise<unknown>;

/** Compares imports of two sizes, and a validated write with a plain one. */
export async function measureConfig(): Promise<void> {
  await using cluster = await UpCluster.start({ storage: 'postgres' });
  await using client = await connect({ endpoints: [(await cluster.settledLeader()).clientUrl] });
  await compare('YAML import, 500 and 5,000 keys', IMPORT_ROUNDS, [importOf(client, 500), importOf(client, 5_000)]);
  const config = client.config('checked');
  await config.setSchema('', SCHEMA);
  await compare('plain put and validated set', WRITE_ROUNDS, [
    () => client.kv.put('plain', JSON.stringify(VALUE)),
    () => config.set('database', VALUE),
  ]);
}

function importOf(client: Latchkey, keyCount: number): Call {
  const text = Array.from({ length: keyCount }, (_, index) => `setting${index}: value ${index}\n`).join('');
  return (round) => client.config(`import-${keyCount}-${round}`).import(text, { format: 'yaml' });
}

/** The two calls take turns, so that both meet the same machine. */
async function compare(title: string, rounds: number, calls: readonly [Call, Call]): Promise<void> {
  const timesMs: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round += 1) {
    for (const side of [0, 1] as const) {
      const startMs = performance.now();
      await calls[side](round);
      timesMs[side].push(performance.now() - startMs);
    }
  }
  const [first, second] = [summarize(timesMs[0]).p50, summarize(timesMs[1]).p50];
  console.log(`${title}: p50 ${first.toFixed(2)} ms and ${second.toFixed(2)} ms (× ${(second / first).toFixed(2)})`);
}
