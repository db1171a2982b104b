import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { Command, Option } from 'commander';
import { ProcessCluster, STORAGE_KINDS, type StorageKind } from '../cluster/process-cluster.js';
import { positiveInteger, positiveIntegers } from '../option-parsers.js';
import { summarize } from '../statistics.js';
import { MeasuredFleet, NAMESPACE } from './measured-fleet.js';

const TARGETS = { instances: 1_000, checkMs: 2_000, growthPerInstance: 1.2, abortMs: 1_000 };
const IDLE_MS = 5_000;

/** In milliseconds. */
type Medians = { readonly plan: number; readonly check: number };
type Options = { readonly instances: readonly number[]; readonly rounds: number; readonly store: StorageKind };

export const rolloutsCommand = (): Command =>
  new Command('rollouts')
    .description('a plan, a check, an abort and idle reporting, with all instances on one namespace; about 2 minutes')
    .option('--instances <counts>', 'comma separated', positiveIntegers, [100, TARGETS.instances])
    .option('--rounds <count>', 'of each measurement', positiveInteger, 5)
    .addOption(new Option('--store <kind>').choices(STORAGE_KINDS).default('postgres'))
    .action(measureRollouts);

async function measureRollouts(options: Options): Promise<void> {
  console.log(`Three nodes on ${options.store}; all instances are SDK clients in this process.`);
  let first: (Medians & { readonly count: number }) | null = null;
  for (const count of options.instances) {
    console.log(`\n${count.toLocaleString('en-US')} instances`);
    const medians = await measureFleet(count, options);
    first ??= { ...medians, count };
    if (count === first.count) continue;
    const allowed = (TARGETS.growthPerInstance * count) / first.count;
    for (const what of ['plan', 'check'] as const) {
      const growth = medians[what] / first[what];
      judge(
        `${what} against ${first.count} instances: × ${growth.toFixed(1)}`,
        `× ${allowed.toFixed(1)}`,
        growth <= allowed,
      );
    }
  }
}

async function measureFleet(count: number, { rounds, store }: Options): Promise<Medians> {
  await using cluster = await ProcessCluster.start({ storage: store });
  const leader = await cluster.leader();
  await using operator = await connect({ endpoints: [...cluster.endpoints] });
  await using fleet = new MeasuredFleet(operator.config(NAMESPACE));
  const entriesWhileIdle = async (): Promise<number> => {
    const before = await cluster.status(leader);
    await pause(IDLE_MS);
    return (await cluster.status(leader)).lastLogIndex - before.lastLogIndex;
  };
  const timed = async (what: string, targetMs: number, measure: () => Promise<number>): Promise<number> => {
    const timesMs: number[] = [];
    for (let round = 0; round < rounds; round += 1) timesMs.push(await measure());
    const { p50, min, max } = summarize(timesMs);
    const figures = `p50 ${p50.toFixed(0)} ms, ${min.toFixed(0)} to ${max.toFixed(0)}`;
    judge(`${what}: ${figures}`, `${targetMs} ms`, p50 <= targetMs || count > TARGETS.instances);
    return p50;
  };

  await fleet.join(cluster.endpoints, count);
  const plan = await timed('plan', TARGETS.checkMs, () => fleet.planMs());
  const check = await timed('check, from the call until done() resolves', TARGETS.checkMs, () => fleet.checkMs());
  await timed('abort, from the call until the last canary is back', TARGETS.abortMs, async () =>
    fleet.abortMs(await fleet.bake()),
  );
  const idle = await entriesWhileIdle();
  const rollout = await fleet.bake();
  const baking = await entriesWhileIdle();
  await fleet.abortMs(rollout);
  judge(`log entries in ${IDLE_MS / 1_000} s: ${idle} idle, ${baking} while all bake`, '0', idle + baking === 0);
  return { plan, check };
}

function judge(figure: string, target: string, isMet: boolean): void {
  console.log(`  ${figure} (target: ${target})${isMet ? '' : '; MISSED'}`);
  if (!isMet) process.exitCode = 1;
}
