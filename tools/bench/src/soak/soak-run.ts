import { execFile, fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import type { ProcessCluster } from '../cluster/process-cluster.js';
import { connectToLeader } from '../durability/leader-client.js';
import { describeFault, strike, type Fault } from '../rounds/fault.js';
import type { ClientRole } from './client-host.js';
import { probeFlags, readLatencies, readNode, readProcess, readStore } from './readings.js';
import { describeSamples, idleKinds, type Sample } from './soak-report.js';
import { rest, Tally, type Tallied } from './tally.js';

export type SoakPlan = {
  readonly minutes: number;
  readonly out: string;
  readonly probeFolder: string;
  readonly sampleMs: number;
  readonly killMs: number;
  readonly warmUpMinutes: number;
};

// prettier-ignore
const KINDS = [
  'new lock', 'contended lock', 'put and get', 'delete', 'lease', 'run once', 'cron', 'election', 'partition start',
  'checkpoint', 'short watch', 'watch event', 'sync', 'sync with roll-out', 'live change', 'short client',
  'closed visitor', 'killed visitor', 'kill',
];
const SPARED = 'n1';
const LOCK_HISTORY_HOLDS = 10_000;
const FILLERS = 50;
const CHILD_LIMIT_MS = 180_000;

/** The load, the kills and the samples of one soak. */
export class SoakRun {
  private readonly samples: Sample[] = [];
  private readonly problems: string[] = [];
  private readonly kills: string[] = [];
  private readonly tally: Tally;
  private readonly clientLog: number;
  private startMs = performance.now();
  private resident: ChildProcess | null = null;
  private isStriking = false;

  constructor(
    private readonly cluster: ProcessCluster,
    private readonly plan: SoakPlan,
    private readonly stop: AbortController,
  ) {
    this.tally = new Tally(stop.signal);
    this.clientLog = openSync(join(plan.out, 'clients.log'), 'w');
    writeFileSync(join(plan.out, 'samples.jsonl'), '');
  }

  /** Resolves when the time is over, the run is stopped, or it has found a problem. */
  async run(): Promise<{ readonly isPassed: boolean; readonly report: string }> {
    const { tally, plan, stop } = this;
    this.writeReport('starting');
    await this.prepare();
    this.startMs = performance.now();
    const resident = this.startClient('resident', probeFlags(plan.probeFolder, plan.sampleMs));
    this.resident = resident;
    const loops = [
      tally.repeat('visit', 40_000, (round) => this.visit(round % 3 === 1 ? 'killed visitor' : 'closed visitor')),
      this.syncRepeatedly(),
      this.killRepeatedly(),
      this.sampleRepeatedly(),
    ];
    while (!stop.signal.aborted && this.minute < plan.minutes && this.problems.length === 0) {
      this.lookForProblems(resident);
      await rest(500, stop.signal);
    }
    stop.abort();
    // A restart may wait for a node for minutes; ending the cluster ends it.
    await Promise.race([Promise.all(loops), rest(5_000)]);
    this.problems.push(...idleKinds(this.samples, KINDS).map((kind) => `no recent success of: ${kind}`));
    const isPassed = this.problems.length === 0;
    return { isPassed, report: this.writeReport(isPassed ? 'passed' : 'NOT PASSED') };
  }

  private get minute(): number {
    return (performance.now() - this.startMs) / 60_000;
  }

  /** No setting lowers the limit of the lock history, so it is filled at once instead of growing for half an hour. */
  private async prepare(): Promise<void> {
    await using client = await connectToLeader(this.cluster);
    await client.config('soak').setRetention({ versions: 3 });
    let holds = 0;
    const fill = async (): Promise<void> => {
      while (holds < LOCK_HISTORY_HOLDS && !this.stop.signal.aborted) {
        await client
          .lock(`old/${holds++}`)
          .run(() => undefined)
          .catch((error: unknown) => this.tally.failed('fill', error));
      }
    };
    await Promise.all(Array.from({ length: FILLERS }, fill));
  }

  private startClient(role: ClientRole, execArgv: readonly string[] = []): ChildProcess {
    const child = fork(new URL('./client-host.js', import.meta.url), [role, ...this.cluster.endpoints], {
      execArgv: [...execArgv],
      stdio: ['ignore', this.clientLog, this.clientLog, 'ipc'],
      signal: this.stop.signal,
      killSignal: 'SIGKILL',
      ...(role === 'resident' ? {} : { timeout: CHILD_LIMIT_MS }),
    });
    child.on('message', (tallied: Tallied) => this.tally.add(tallied));
    child.on('error', (error) => this.stop.signal.aborted || this.problems.push(`a ${role} failed: ${error.message}`));
    return child;
  }

  private async visit(role: ClientRole): Promise<void> {
    const child = this.startClient(role);
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    if (child.killed) throw new Error(`a ${role} did not end in time`);
    // Ctrl-C reaches the children too.
    const isExpected = code === 0 || signal === 'SIGINT' || (signal === 'SIGKILL' && role === 'killed visitor');
    this.tally.check(isExpected, `a ${role} ended by itself with ${signal ?? code}; see clients.log`);
  }

  private async syncRepeatedly(): Promise<void> {
    const { signal } = this.stop;
    const folder = join(this.cluster.directory, 'settings');
    mkdirSync(folder);
    const command = [builtFile('cli/apps/cli/src/main.js'), 'config', 'sync', folder];
    const env = { LATCHKEY_ENDPOINTS: this.cluster.endpoints.join(',') };
    await rest(5_000, signal);
    let isRollout = false;
    await this.tally.repeat('sync of any kind', 30_000, async (round) => {
      writeFileSync(join(folder, 'soak.json'), JSON.stringify({ round, limits: { max: round % 7 }, name: 'soak' }));
      const flags = isRollout ? ['--rollout', '1,100%', '--bake', '1s'] : [];
      const startMs = performance.now();
      const options = { env, signal, timeout: CHILD_LIMIT_MS };
      await promisify(execFile)(process.execPath, [...command, ...flags], options).catch(
        (error: Error & { readonly stdout: string }) => {
          // The plan on standard output has the reason for a refusal.
          error.message += error.stdout;
          throw error;
        },
      );
      this.tally.succeeded(isRollout ? 'sync with roll-out' : 'sync', performance.now() - startMs);
      // A visitor that dies can fail a sync, so each kind is repeated until it succeeds.
      isRollout = !isRollout;
    });
  }

  private async killRepeatedly(): Promise<void> {
    await rest(this.plan.killMs, this.stop.signal);
    await this.tally.repeat('kill', this.plan.killMs, async (round) => {
      // The periods differ, so each victim meets each kind of kill as leader and as follower.
      const id = round % 2 === 0 ? 'n2' : 'n3';
      const fault: Fault = { kind: round % 3 === 1 ? 'postgres' : 'node', id, afterMs: 2_000, downMs: 3_000 };
      this.isStriking = true;
      try {
        if (round % 4 === 0 || round % 4 === 3) await this.makeLeader(id);
        const role = (await this.cluster.leader()) === id ? 'leader' : 'follower';
        this.kills.push(`  minute ${this.minute.toFixed(1)}: ${describeFault(fault)} (${role})`);
        await strike(this.cluster, fault);
        await this.cluster.ready(id);
      } finally {
        this.isStriking = false;
      }
    });
  }

  private async makeLeader(to: string): Promise<void> {
    await this.cluster
      .call(to, '/v1/leadership/transfer', { to })
      .catch((error: unknown) => this.tally.failed('transfer', error));
  }

  private async sampleRepeatedly(): Promise<void> {
    await rest(this.plan.sampleMs, this.stop.signal);
    await this.tally.repeat('sample', this.plan.sampleMs, () => this.sample());
  }

  private async sample(): Promise<void> {
    const { cluster, plan, tally } = this;
    const statuses = await this.answered(cluster.ids.map((id) => cluster.status(id)));
    for (const { nodeId, appliedIndex, stateHash } of statuses) {
      const agrees = statuses.every((other) => other.appliedIndex !== appliedIndex || other.stateHash === stateHash);
      tally.check(agrees, `${nodeId} differs from another node at index ${appliedIndex}`);
    }
    const leader = statuses.find(({ role }) => role === 'leader')?.nodeId ?? null;
    const readings = await this.answered([
      readProcess('client', this.resident?.pid ?? 0, plan.probeFolder),
      ...cluster.ids.flatMap((id) => [readNode(cluster, id, plan.probeFolder), readStore(cluster, id)]),
    ]);
    const { successesMs, failures, violations } = tally.take();
    this.problems.push(...violations);
    const successes = Object.fromEntries(Object.entries(successesMs).map(([kind, times]) => [kind, times.length]));
    const sample = {
      minute: this.minute,
      leader,
      readings: [...readings, readLatencies(successesMs)],
      successes,
      failures,
    };
    this.samples.push(sample);
    appendFileSync(join(plan.out, 'samples.jsonl'), `${JSON.stringify(sample)}\n`);
    if (this.stop.signal.aborted) return;
    this.writeReport('running');
    // What only a leader keeps shows best in the node that is never restarted.
    if (leader !== SPARED && !this.isStriking) await this.makeLeader(SPARED);
  }

  /** What is down on purpose leaves a gap; any other gap is counted. */
  private async answered<Answer>(asked: readonly Promise<Answer>[]): Promise<Answer[]> {
    const wasStriking = this.isStriking;
    return (await Promise.allSettled(asked)).flatMap((result) => {
      if (result.status === 'fulfilled') return [result.value];
      if (!wasStriking && !this.isStriking && !this.stop.signal.aborted) this.tally.failed('reading', result.reason);
      return [];
    });
  }

  private lookForProblems({ exitCode, signalCode }: ChildProcess): void {
    const { cluster, problems } = this;
    problems.push(...this.tally.violations);
    if ((signalCode ?? exitCode) !== null)
      problems.push(`the client ended by itself with ${signalCode ?? exitCode}; see clients.log`);
    for (const { id, code, signal } of cluster.takeUnaskedEnds())
      problems.push(`${id} ended by itself with ${signal ?? code}`);
    for (const id of cluster.ids) {
      const pid = cluster.member(id).postgresPid;
      if (pid !== null && !existsSync(`/proc/${pid}`)) problems.push(`the Postgres of ${id} ended by itself`);
    }
  }

  private writeReport(state: string): string {
    const { minutes, warmUpMinutes, out } = this.plan;
    const report = [
      `Soak: ${state}, at minute ${this.minute.toFixed(1)} of ${minutes}`,
      ...[...new Set(this.problems)].map((problem) => `  ${problem}`),
      `\n${describeSamples(this.samples, warmUpMinutes)}`,
      `\nKills (${SPARED} is spared)`,
      ...this.kills,
    ].join('\n');
    writeFileSync(join(out, 'report.txt'), `${report}\n`);
    return report;
  }
}
