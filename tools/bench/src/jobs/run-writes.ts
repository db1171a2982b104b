import { connect } from '@latchkey/sdk';

/** The history is full after 30 runs, and a compact one is then rewritten once in 21. */
const [WARM_UP_RUNS, RUNS] = [32, 42];
const REPLICAS = 3;

/** The bytes of values that a run of a frequent job writes to the job's keys. */
export async function bytesPerRun(endpoints: readonly string[], compactHistory: boolean): Promise<number> {
  const replicas = await Promise.all(
    Array.from({ length: REPLICAS }, (_, index) => connect({ endpoints, clientName: `billing-${index}` })),
  );
  await using observer = await connect({ endpoints });
  const name = `frequent-${compactHistory}`;
  let [runs, bytes] = [0, 0];
  try {
    for (const replica of replicas) await replica.cron(name, '* * * * * *', () => undefined, { compactHistory });
    for await (const event of observer.kv.watch({ from: 'cron/', to: 'latchkey-jobs0' })) {
      if (event.entry === null || !event.entry.key.includes(name)) continue;
      runs += Number(event.entry.key === `cron/${name}`);
      if (runs > WARM_UP_RUNS + RUNS) break;
      if (runs > WARM_UP_RUNS) bytes += Buffer.byteLength(event.entry.text());
    }
  } finally {
    await Promise.all(replicas.map((replica) => replica.close()));
  }
  return Math.round(bytes / RUNS);
}
