import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pooler } from '../../../../test/support/poolers.js';
import { TrafficMeter } from '../../../../test/support/traffic-meter.js';
import type { ClusterMember } from '../cluster/cluster-member.js';
import { ProcessCluster } from '../cluster/process-cluster.js';
import type { ResultSheet } from '../durability/result-sheet.js';
import { fillHistory } from './full-history.js';
import { ProcessPair } from './process-pair.js';
import { query } from './query.js';

const MINUTE_MS = 60_000;
/** Until autovacuum has been through the new rows. */
const SETTLE_MS = 3 * MINUTE_MS;
const POLL_MS = 10_000;
/** The longest period of a pair's logins, and three of Postgres' checkpoints. */
const WINDOW_MS = 15 * MINUTE_MS;
const WINDOWS_A_DAY = (24 * 60 * MINUTE_MS) / WINDOW_MS;
const DAYS_A_MONTH = 30;
/** What the embedded server sets otherwise. Hint bits are logged as under data checksums, which providers turn on. */
const HOSTED_SETTINGS = ["wal_level = 'replica'", "checkpoint_timeout = '5min'", 'wal_log_hints = on'];

type Side = { readonly name: string; readonly isPooled?: true; readonly checkout?: string };
type Costs = Record<'readGbAMonth' | 'sentGbAMonth' | 'walMbADay' | 'loginsADay' | 'scrubsAnHour', number>;

/** What an idle pair with a full history costs its database. @param baseline the folder of another built checkout */
export async function measureIdleCosts(sheet: ResultSheet, baseline?: string): Promise<void> {
  await using cluster = await ProcessCluster.start();
  await Promise.all(cluster.ids.map((id) => cluster.member(id).endNode('SIGKILL')));
  const sides: Side[] = [{ name: 'direct' }, { name: 'through pgbouncer', isPooled: true }];
  if (baseline !== undefined) sides.push({ name: 'baseline', checkout: baseline });
  // WAL is counted for a whole server, so each pair has its own.
  const measure = async (side: Side, at: number): Promise<void> => {
    const costs = await costsOf(side, await hostedDatabase(cluster.member(`n${at + 1}`)), cluster.directory);
    const name = `idle pair, ${side.name}`;
    sheet.record(name, costs);
    console.log(`measured     ${name}: ${JSON.stringify(costs)}`);
    if (side.checkout !== undefined) return;
    sheet.atMost(`${name}, reads`, { measured: costs.readGbAMonth, limit: 2, unit: 'GB a month' });
    sheet.atMost(`${name}, WAL`, { measured: costs.walMbADay, limit: 50, unit: 'MB a day' });
    sheet.atMost(`${name}, logins`, { measured: costs.loginsADay, limit: 500, unit: 'a day' });
  };
  await Promise.all(sides.map(measure));
}

async function hostedDatabase(member: ClusterMember): Promise<string> {
  for (const setting of HOSTED_SETTINGS) await query(member.databaseUrl, `ALTER SYSTEM SET ${setting}`);
  await member.stopPostgres();
  await member.startPostgres();
  await query(member.databaseUrl, 'CREATE DATABASE idle');
  return Object.assign(new URL(member.databaseUrl), { pathname: 'idle' }).href;
}

async function costsOf({ isPooled, checkout }: Side, url: string, directory: string): Promise<Costs> {
  const folder = (): string => mkdtempSync(join(directory, 'idle'));
  await using pooler = isPooled ? await Pooler.pgbouncer(url, { folder: folder() }) : null;
  await using meter = await TrafficMeter.before(pooler?.url ?? url);
  await using pair = await ProcessPair.start(new URL(meter.databaseUrl), { XDG_STATE_HOME: folder() }, checkout);
  await fillHistory(pair, new URL(url));
  const filled = await countersOf(pair, url);
  await sleep(SETTLE_MS);
  // The scrub fetches each new row once, and the pass in flight may have missed some. The baseline's passes are all alike.
  const settledScrubs = checkout === undefined ? filled.scrubs + 2 : 0;
  while ((await countersOf(pair, url)).scrubs < settledScrubs) await sleep(POLL_MS);
  const before = await countersOf(pair, url);
  // A scrape starts a test write, which is not the work of an idle pair.
  await sleep(2_000);
  const { readBytes, sentBytes, logins } = await meter.during(() => sleep(WINDOW_MS));
  const after = await countersOf(pair, url);
  pair.assertRoles();
  return {
    readGbAMonth: (readBytes * WINDOWS_A_DAY * DAYS_A_MONTH) / 1e9,
    sentGbAMonth: (sentBytes * WINDOWS_A_DAY * DAYS_A_MONTH) / 1e9,
    walMbADay: ((after.walBytes - before.walBytes) * WINDOWS_A_DAY) / 1e6,
    loginsADay: logins * WINDOWS_A_DAY,
    scrubsAnHour: ((after.scrubs - before.scrubs) * WINDOWS_A_DAY) / 24,
  };
}

async function countersOf({ active }: ProcessPair, url: string): Promise<Record<'walBytes' | 'scrubs', number>> {
  const { rows } = await query(url, `SELECT pg_current_wal_insert_lsn() - '0/0' AS bytes`);
  const metrics = await (await fetch(`${active.url}/metrics`)).text();
  const scrubs = /^latchkey_store_verify_passes_total\S* (\d+)/m.exec(metrics)?.[1];
  return { walBytes: Number(rows[0]?.bytes), scrubs: Number(scrubs) };
}
