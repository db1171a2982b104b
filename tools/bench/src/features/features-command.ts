import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { launchChromium } from '../../../../test/support/launch-chromium.js';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { listOf } from '../../../../test/support/measuring/option-parsers.js';
import { DashboardTab } from './dashboard-tab.js';
import { INTERFACES, timeCalls, type Feature, type Interface } from './feature.js';
import { publishTable, tableRow, type Row } from './feature-table.js';
import { startIssuer } from './issuer.js';
import { ACCESS } from './rows/access.js';
import { CLUSTER } from './rows/cluster.js';
import { JOBS } from './rows/jobs.js';
import { KEYS } from './rows/keys.js';
import { LOCKS } from './rows/locks.js';
import { READERS } from './rows/readers.js';
import { SETTINGS } from './rows/settings.js';
import { Scene, type Stage } from './scene.js';

/** A backup needs an empty cluster, and authentication cannot be turned off again. */
const FEATURES: readonly Feature[] = [...CLUSTER, ...LOCKS, ...JOBS, ...KEYS, ...SETTINGS, ...READERS, ...ACCESS];
const NAMES = FEATURES.map(([name]) => name);
const ALL_INTERFACES = Object.keys(INTERFACES) as Interface[];

type Flags = { readonly only: readonly string[]; readonly through: readonly Interface[]; readonly publish?: true };

export function featuresCommand(): Command {
  const command = new Command('features')
    .description('times each feature through each interface, at a usual size and at ten times that; four minutes')
    .option('--only <rows>', 'comma-separated rows', listOf(NAMES), NAMES)
    .option('--through <interfaces>', 'comma-separated columns', listOf(ALL_INTERFACES), ALL_INTERFACES)
    .option('--publish', 'rewrite the table of the manual');
  return command.action(async (flags: Flags) => {
    if (flags.publish && (flags.only !== NAMES || flags.through !== ALL_INTERFACES))
      command.error('error: --publish needs all rows and columns');
    const folder = await mkdtemp(join(tmpdir(), 'latchkey-features-'));
    try {
      // Under root, Postgres runs as another user.
      await chmod(folder, 0o711);
      const rows = await measure(folder, flags);
      if (rows.length < flags.only.length) process.exitCode = 1;
      else if (flags.publish) publishTable(rows, folder);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
}

async function measure(folder: string, { only, through }: Flags): Promise<Row[]> {
  const variables = { LATCHKEY_TRUST_FILE: join(folder, 'trust.json') };
  const jwt = await startIssuer(variables.LATCHKEY_TRUST_FILE);
  await using cluster = await UpCluster.start({ data: join(folder, 'data'), storage: 'postgres', variables });
  await using browser = await launchChromium();
  const url = (await cluster.settledLeader()).clientUrl;
  const stage: Stage = { url, folder, jwt, tab: await DashboardTab.open(browser, url) };
  await stage.tab.leave();
  const rows: Row[] = [];
  console.log(`Milliseconds on the leader of three nodes, ${url}\n| | ${Object.values(INTERFACES).join(' | ')} |`);
  for (const feature of FEATURES.filter(([name]) => only.includes(name)))
    try {
      const row = await measureRow(stage, feature, through);
      rows.push(row);
      console.log(tableRow(row), `${feature[0]}, at ${process.uptime().toFixed(0)} s`);
    } catch (error) {
      console.error(`${feature[0]} failed:`, error);
    }
  return rows;
}

async function measureRow(stage: Stage, feature: Feature, through: readonly Interface[]): Promise<Row> {
  const [name, label, usualSize, prepare] = feature;
  const times: Row['times'] = {};
  for (const size of [usualSize, 10 * usualSize]) {
    const scene = new Scene(stage, `${name}-${size}x`, size);
    await scene.cleanedUp(async () => {
      const calls = await prepare(scene);
      for (const column of through) {
        const call = calls[column];
        if (call === undefined) continue;
        const ms = await timeCalls(scene, calls, (turn) => {
          if (column === 'dashboard') scene.defer(() => stage.tab.leave());
          return call(turn);
        });
        (times[column] ??= []).push(ms);
      }
    });
  }
  return { label: label.replace('#', usualSize.toLocaleString('en-US')), times };
}
