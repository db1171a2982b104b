import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Latchkey, type LiveConfig, type Lock } from '@latchkey/sdk';
import { Command } from 'commander';
import { openMany } from '../comparison/workloads/crowd.js';

export const NAMESPACE = 'fleet';
export const SETTING = 'limits';
const COMMAND = 'replica-process';
const SAMPLE_MS = 100;

/** What the replicas of one process have seen since it was last asked. */
export type Experience = {
  readonly lostLocks: number;
  /** The least time for which a lock could still be relied on. */
  readonly leastRemainingMs: number;
  /** When the last replica had a `staleMs` above 0, in epoch milliseconds. */
  readonly staleUntilMs: number;
  readonly cpuSeconds: number;
  /** The longest delay of the main thread. */
  readonly stallMs: number;
};

type Plan = { readonly endpoints: readonly string[]; readonly count: number };
type Replica = { readonly client: Latchkey; readonly live: LiveConfig<object>; readonly name: string; lock: Lock };

/** A process of replicas with the SDK's defaults. Each holds a lock and follows a setting. */
export class ReplicaProcess {
  private readonly child: ChildProcess;
  private readonly ended: Promise<unknown>;

  constructor(plan: Plan) {
    this.child = fork(process.argv[1] ?? '', [COMMAND, JSON.stringify(plan)]);
    this.ended = once(this.child, 'exit');
  }

  /** Resolves once every replica holds its lock, which it takes again if it was lost. */
  async experience(): Promise<Experience> {
    this.child.send('report');
    const failed = this.ended.then(() => Promise.reject(new Error('a process of replicas has ended')));
    const [experience] = await Promise.race([once(this.child, 'message'), failed]);
    return experience as Experience;
  }

  stop(): Promise<unknown> {
    this.child.kill('SIGKILL');
    return this.ended;
  }
}

export const replicaProcessCommand = (): Command =>
  new Command(COMMAND).argument('<plan>').action((plan: string) => serve(JSON.parse(plan) as Plan));

function serve({ endpoints, count }: Plan): void {
  const opened = openMany(count, async (position): Promise<Replica> => {
    const client = await connect({ endpoints });
    const live = await client.config(NAMESPACE).live(SETTING);
    live.on('error', () => undefined);
    const name = `own/${process.pid}/${position}`;
    return { client, live, name, lock: await client.lock(name).acquire() };
  });
  let seen = { leastRemainingMs: Infinity, staleUntilMs: 0, stallMs: 0 };
  let [usage, sampledAtMs] = [process.cpuUsage(), performance.now()];
  const sample = (replicas: readonly Replica[]): void => {
    seen = {
      leastRemainingMs: Math.min(seen.leastRemainingMs, ...replicas.map(({ lock }) => lock.remainingMs)),
      staleUntilMs: replicas.some(({ live }) => live.staleMs > 0) ? Date.now() : seen.staleUntilMs,
      stallMs: Math.max(seen.stallMs, performance.now() - sampledAtMs - SAMPLE_MS),
    };
    sampledAtMs = performance.now();
  };
  const report = async (replicas: readonly Replica[]): Promise<void> => {
    const lost = replicas.filter(({ lock }) => lock.signal.aborted);
    const { user, system } = process.cpuUsage(usage);
    const experience: Experience = { ...seen, lostLocks: lost.length, cpuSeconds: (user + system) / 1e6 };
    await Promise.all(lost.map(async (each) => (each.lock = await each.client.lock(each.name).acquire())));
    [usage, seen] = [process.cpuUsage(), { leastRemainingMs: Infinity, staleUntilMs: 0, stallMs: 0 }];
    process.send?.(experience);
  };
  void opened.then((replicas) => setInterval(() => sample(replicas), SAMPLE_MS));
  process.on('message', () => void opened.then(report));
  process.on('disconnect', () => process.exit());
}
