import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { Command } from 'commander';
import { ProcessCluster } from '../cluster/process-cluster.js';
import { listOf } from '../option-parsers.js';
import { summarize } from '../statistics.js';
import { lockPair } from '../workloads.js';
import { MemberFleet, nowMs } from './member-fleet.js';
import type { HandlerEvent, HostOptions } from './member-host.js';

const PARTS = ['hand-over', 'deploy', 'scale'] as const;
const COUNT = 64;
const ROUNDS = 20;
const PAIRS_PER_ROUND = 5;
const IDLE_MS = 12_000;
const HOSTS = 4;

export function partitionsCommand(): Command {
  return new Command('partitions')
    .description('hand-overs, a deploy, a crash and the start of large groups, with member processes; under 2 minutes')
    .option('--only <parts>', PARTS.join(', '), listOf(PARTS), PARTS)
    .action(async ({ only }: { readonly only: readonly (typeof PARTS)[number][] }) => {
      await using cluster = await ProcessCluster.start();
      const options = { endpoints: cluster.endpoints, sessionTtlMs: 10_000, members: 1 };
      if (only.includes('hand-over')) for (const count of [2, COUNT]) await measureHandOver(options, count);
      if (only.includes('deploy')) await measureDeploy(options);
      if (!only.includes('scale')) return;
      const [smallMs, largeMs] = [await startMs(options, 1_000), await startMs(options, 10_000)];
      console.log(
        `start of 100 members in ${HOSTS} processes, with 3 s of gathering: 1,000 partitions ${smallMs.toFixed(0)} ms, 10,000 ${largeMs.toFixed(0)} ms (${(largeMs / smallMs).toFixed(1)}×)`,
      );
    });
}

/** A second member joins and leaves, in turns with lock pairs. */
async function measureHandOver(options: HostOptions, count: number): Promise<void> {
  await using client = await connect({ endpoints: options.endpoints });
  await using fleet = new MemberFleet(`hand-over-${count}`, options);
  const [staying, visiting] = await Promise.all([fleet.start(), fleet.start()]);
  await fleet.tell(staying, { count, settleMs: 0 });
  await fleet.untilRunning(count);
  const events: HandlerEvent[] = [];
  const pairs: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    await fleet.tell(visiting, { count, settleMs: 0 });
    events.push(...(await fleet.untilRunning(count, visiting)));
    await fleet.tell(visiting, null);
    events.push(...(await fleet.untilRunning(count)));
    for (let pair = 0; pair < PAIRS_PER_ROUND; pair += 1) {
      const fromMs = nowMs();
      await lockPair(client)(0);
      pairs.push(nowMs() - fromMs);
    }
  }
  const gaps = events.flatMap(({ name, isStart, atMs }) =>
    isStart ? [] : Number(events.find((next) => next.name === name && next.isStart && next.atMs > atMs)?.atMs) - atMs,
  );
  const [gapMs, pairMs] = [summarize(gaps).p50, summarize(pairs).p50];
  console.log(
    `hand-over of ${count / 2} at once: median gap ${gapMs.toFixed(1)} ms, ${(gapMs / pairMs).toFixed(1)}× a lock pair (${pairMs.toFixed(1)} ms)`,
  );
}

async function measureDeploy(options: HostOptions): Promise<void> {
  await using client = await connect({ endpoints: options.endpoints });
  await using fleet = new MemberFleet('deploy', options);
  const hosts = await Promise.all([fleet.start(), fleet.start(), fleet.start()]);
  await Promise.all(hosts.map((host) => fleet.tell(host, { count: COUNT })));
  await fleet.untilRunning(COUNT);
  const revision = async (): Promise<number> => (await client.kv.range({ key: 'none' })).revision;
  const before = await revision();
  await delay(IDLE_MS);
  console.log(`writes of an idle group in ${IDLE_MS / 1_000} s: ${(await revision()) - before}`);
  for (const kind of ['deploy', 'rollback']) {
    let moves = 0;
    // A rollback replaces the newest replicas first.
    for (const old of kind === 'deploy' ? hosts.splice(0) : hosts.splice(0).reverse()) {
      const host = await fleet.start();
      hosts.push(host);
      await fleet.tell(host, { count: COUNT });
      await fleet.tell(old, null);
      fleet.kill(old);
      moves += (await fleet.untilRunning(COUNT)).filter(({ isStart }) => isStart).length;
    }
    console.log(`moves per partition in a start-first ${kind}: ${(moves / COUNT).toFixed(2)}`);
  }
  const killedAtMs = nowMs();
  for (const coordinator of hosts.slice(0, 1)) fleet.kill(coordinator);
  const resumedMs = Number((await fleet.untilRunning(COUNT)).at(-1)?.atMs) - killedAtMs;
  console.log(
    `work resumes ${resumedMs.toFixed(0)} ms after the coordinator's crash; the TTL is ${options.sessionTtlMs} ms`,
  );
}

/** From the first `join` of connected clients until the last handler has started. */
async function startMs(options: HostOptions, count: number): Promise<number> {
  await using fleet = new MemberFleet(`scale-${count}`, { ...options, members: 100 / HOSTS });
  const hosts = await Promise.all(Array.from({ length: HOSTS }, () => fleet.start()));
  const fromMs = nowMs();
  await Promise.all(hosts.map((host) => fleet.tell(host, { count })));
  return Number((await fleet.untilRunning(count)).at(-1)?.atMs) - fromMs;
}
