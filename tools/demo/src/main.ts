import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { connect } from '@latchkey/sdk';
import { checkRecord, type Claim, type Expectation } from './check.js';
import { startCluster, startOrdersDatabase, type DemoCluster } from './child-programs.js';
import { CONFIG_KEY, CONFIG_NAMESPACE, DEMO, ORDERS } from './config.js';
import {
  changeBatchSize,
  killLeader,
  knownLeader,
  rollOutBadValue,
  sendWave,
  stopWorkerThatHoldsALock,
  waitForProgress,
  type Stage,
} from './events.js';
import { makeOrders } from './make-orders.js';
import { openOrders } from './open-orders.js';
import { assertChosenPortsFree, readOptions, USAGE, type DemoOptions } from './options.js';
import { ProbeWriter } from './probe-writer.js';
import { DemoReport } from './report.js';
import { addWorker, evenOwners, killWorker } from './replica-events.js';
import { WorkerProcess } from './worker-process.js';

const OWN_CONNECTIONS = 2;
const STOPPED_WORKER = 1;

type Outcome = Expectation & {
  readonly seen: readonly Claim[];
  readonly failoverMs: number;
};

/** Ended in reverse order at the end, whatever the end is. */
type Ending = () => Promise<void> | void;
const endings: Ending[] = [];

function atTheEnd(ending: Ending): void {
  endings.unshift(ending);
}

/** Returns the URL of the orders store. It needs Postgres only if the cluster does. */
async function startOrders({ storage }: DemoCluster, report: DemoReport): Promise<string> {
  if (storage !== 'postgres') {
    const path = `${DEMO.dataDirectory}-orders.jsonl`;
    report.step(`the nodes use the embedded store; the orders are in ${path}`);
    return pathToFileURL(path).href;
  }
  report.step('the nodes use Postgres; starting one more for the orders');
  const database = await startOrdersDatabase();
  atTheEnd(async () => void (await database.program.stop()));
  return database.url;
}

async function prepare(options: DemoOptions, report: DemoReport, signal: AbortSignal): Promise<Stage> {
  const orders = makeOrders();
  await assertChosenPortsFree(options);
  report.step(`starting a cluster of ${DEMO.nodes} nodes`);
  const cluster = await startCluster(options, (note) => report.step(note));
  atTheEnd(() => cluster.up.stop());
  const ordersUrl = await startOrders(cluster, report);
  const table = openOrders(ordersUrl, OWN_CONNECTIONS);
  atTheEnd(() => table.close());
  await table.create(orders);
  const latchkey = await connect({ endpoints: [...cluster.up.endpoints], sessionTtlMs: DEMO.sessionTtlMs });
  atTheEnd(() => latchkey.close());
  await latchkey.config(CONFIG_NAMESPACE).set(CONFIG_KEY, DEMO.firstBatchSize);
  const leaderId = await knownLeader(latchkey);
  report.step(`the cluster is ready after ${(cluster.tookMs / 1_000).toFixed(1)} s, led by ${leaderId ?? 'nobody'}`);
  report.step(`its dashboard is at ${cluster.up.endpoints[0]}/ui/`);
  const environment = { DEMO_ENDPOINTS: cluster.up.endpoints.join(','), DEMO_ORDERS_URL: ordersUrl };
  const workers: WorkerProcess[] = [];
  const startWorker = async (): Promise<WorkerProcess> => {
    const worker = new WorkerProcess(`w${workers.length + 1}`, environment);
    workers.push(worker);
    atTheEnd(() => worker.kill());
    await worker.next('ready');
    return worker;
  };
  await Promise.all(Array.from({ length: DEMO.workers }, startWorker));
  report.step(`${workers.length} workers share ${orders.length} orders, partitioned by customer`);
  const probe = new ProbeWriter(latchkey);
  atTheEnd(() => probe.stop());
  probe.start();
  return { cluster, latchkey, table, probe, workers, startWorker, report, signal };
}

async function play(stage: Stage): Promise<Outcome> {
  const { workers, report } = stage;
  await evenOwners(stage);
  const badValue = await rollOutBadValue(stage);
  sendWave(stage, 1);
  await waitForProgress(stage, 0.5);
  const { failoverMs } = await killLeader(stage);
  const victim = workers[STOPPED_WORKER];
  if (victim === undefined) throw new Error('no worker to stop');
  const stopping = stopWorkerThatHoldsALock(stage, victim);
  sendWave(stage, 2);
  const stopped = await stopping;
  sendWave(stage, 3);
  const joined = await addWorker(stage);
  sendWave(stage, 4);
  await waitForProgress(stage, 3.2);
  await killWorker(stage);
  const configRevision = await changeBatchSize(stage);
  sendWave(stage, DEMO.waves);
  await waitForProgress(stage, DEMO.waves);
  report.step('no open orders remain');
  return {
    orders: ORDERS.count,
    workers: workers.map(({ name }) => name),
    stopped,
    configRevision,
    seen: [badValue, joined],
    failoverMs,
  };
}

async function prove({ table, probe, report }: Stage, outcome: Outcome): Promise<boolean> {
  const { failoverMs } = outcome;
  const record = await table.readRecord();
  const claims: readonly Claim[] = [
    ...checkRecord(record, outcome),
    ...outcome.seen,
    {
      holds: failoverMs > 0 && probe.failedCount === 0,
      text: `failover took ${Math.round(failoverMs)} ms from the kill to the next acknowledged write; ${probe.failedCount} of ${probe.acknowledgedCount + probe.failedCount} probe writes failed`,
    },
  ];
  report.heading('What the records prove');
  report.claims(claims);
  report.heading('Statistics');
  const writers = record.attempts.filter((each) => each.outcome === 'written').map(({ worker }) => worker);
  const shares = [...new Set(writers)]
    .sort()
    .map((name) => `${name} ${writers.filter((each) => each === name).length}`);
  report.line(`orders done by each worker: ${shares.join(', ')}`);
  return claims.every((claim) => claim.holds);
}

async function end(): Promise<void> {
  for (const ending of endings.splice(0)) await ending();
}

async function main(): Promise<number> {
  const report = new DemoReport();
  const over = new AbortController();
  const interrupted = new Promise<never>((_, reject) => {
    const stop = (reason: string): void => {
      over.abort();
      reject(new Error(reason));
    };
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => stop('interrupted'));
    void delay(DEMO.limitMs, undefined, { ref: false }).then(() => stop(`not done after ${DEMO.limitMs / 1_000} s`));
  });
  interrupted.catch(() => undefined);
  try {
    const options = readOptions(process.argv.slice(2));
    if (options.help) {
      process.stdout.write(`${USAGE}\n`);
      return 0;
    }
    const run = async (): Promise<boolean> => {
      const stage = await prepare(options, report, over.signal);
      return prove(stage, await play(stage));
    };
    const allHold = await Promise.race([run(), interrupted]);
    report.heading(allHold ? 'Every claim holds.' : 'A claim does not hold.');
    return allHold ? 0 : 1;
  } catch (error) {
    process.stderr.write(`demo: ${error instanceof Error ? error.message : String(error)}\n`);
    return 1;
  } finally {
    await end();
  }
}

process.exitCode = await main();
