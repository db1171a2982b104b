import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Latchkey } from '@latchkey/sdk';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { inTurns } from '../builds/measure-builds.js';
import { sendSteadily } from '../comparison/workloads/steady-sender.js';
import { summarize } from '../statistics.js';
import { put } from '../workloads.js';
import type { Flood, FloodCounts } from './noisy-neighbour.js';
import { issueWorkloadToken } from './workload-token.js';

export type FairnessOptions = {
  readonly storage: string;
  readonly seconds: number;
  readonly rounds: number;
  /** The limit of each identity, in requests per second. */
  readonly rate: number;
};

type Case = { readonly name: string; readonly front: Flood['front']; readonly timesLimit: number };
type Turn = FloodCounts & { readonly latenciesMs: readonly number[] };

/** The others are compared with the first. A neighbour within its limit shows what the admitted requests alone cost. */
const CASES: readonly Case[] = [
  { name: 'idle', front: 'sdk', timesLimit: 0 },
  { name: 'SDK, at its limit', front: 'sdk', timesLimit: 1 },
  { name: 'SDK, 10 × its limit', front: 'sdk', timesLimit: 10 },
  { name: 'HTTP, at its limit', front: 'http', timesLimit: 1 },
  { name: 'HTTP, 10 × its limit', front: 'http', timesLimit: 10 },
];
/** The measured identity stays below the limit. */
const SHARE_OF_LIMIT = 0.8;
/** Lets the neighbour use up the burst that it saved while it was idle. */
const LEAD_MS = 200;
const NEIGHBOUR_TIMEOUT_MS = 60_000;
const WARM_UP_ROUNDS = 1;

/** The latency of one identity's puts while another, in a process of its own, floods the same node. */
export async function measureFairness(options: FairnessOptions): Promise<void> {
  const { storage, seconds, rounds, rate } = options;
  await using cluster = await UpCluster.start({
    storage,
    secure: true,
    variables: { LATCHKEY_IDENTITY_MAX_REQUEST_RATE: String(rate) },
  });
  const { clientUrl } = await cluster.settledLeader();
  await using client = await connect({ endpoints: [clientUrl], ...(await issueWorkloadToken(cluster, 'measured')) });
  const target = { clientUrl, credentials: await issueWorkloadToken(cluster, 'neighbour') };
  const neighbour = fork(new URL('noisy-neighbour.js', import.meta.url));
  try {
    const turn = ({ front, timesLimit }: Case): Promise<Turn> =>
      measureTurn(client, neighbour, options, { ...target, front, perSecond: timesLimit * rate });
    await inTurns(CASES, WARM_UP_ROUNDS, turn);
    const turns = await inTurns(CASES, rounds, turn);
    console.log(
      `${SHARE_OF_LIMIT * rate} puts per second beside a neighbour that is limited to ${rate}, ${rounds} turns of ${seconds} s (target: p99 × 2 or less)`,
    );
    console.table(Object.fromEntries(CASES.map(({ name }, at) => [name, row(turns[at] ?? [], turns[0] ?? [])])));
  } finally {
    neighbour.kill();
  }
}

async function measureTurn(
  client: Latchkey,
  neighbour: ChildProcess,
  { seconds, rate }: FairnessOptions,
  flood: Omit<Flood, 'durationMs'>,
): Promise<Turn> {
  neighbour.send({ ...flood, durationMs: LEAD_MS + seconds * 1_000 } satisfies Flood);
  const counted = once(neighbour, 'message', { signal: AbortSignal.timeout(seconds * 1_000 + NEIGHBOUR_TIMEOUT_MS) });
  await pause(LEAD_MS);
  const latenciesMs: number[] = [];
  const perSecond = SHARE_OF_LIMIT * rate;
  const { failed } = await sendSteadily({ perSecond, count: Math.ceil(perSecond * seconds) }, async (position) => {
    const sentMs = performance.now();
    await put(client)(position);
    latenciesMs.push(performance.now() - sentMs);
  });
  if (failed > 0) throw new Error(`${failed} puts of the measured identity failed`);
  const [counts] = (await counted) as [FloodCounts];
  return { ...counts, latenciesMs };
}

function row(turns: readonly Turn[], idle: readonly Turn[]): Record<string, number> {
  const latencyOf = (some: readonly Turn[]) => summarize(some.flatMap(({ latenciesMs }) => latenciesMs));
  const sum = (name: keyof FloodCounts): number => turns.reduce((total, turn) => total + turn[name], 0);
  const rounded = (value: number): number => Number(value.toFixed(2));
  const { p50, p99 } = latencyOf(turns);
  return {
    'sent/s': Math.round(sum('sent') / sum('seconds')),
    'admitted/s': Math.round(sum('admitted') / sum('seconds')),
    'p50 ms': rounded(p50),
    'p99 ms': rounded(p99),
    'p99 ×': rounded(p99 / latencyOf(idle).p99),
  };
}
