import { execFile, type ChildProcess } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Latchkey } from '@latchkey/sdk';
import { builtFile } from '../../support/launcher/built-file.js';
import type { ProcessCluster } from '../cluster/process-cluster.js';
import { connectToLeader } from '../durability/leader-client.js';
import { ClientProcesses } from './client-processes.js';
import { CRON_KINDS, CronAudit } from './cron/cron-audit.js';
import type { Faults } from './faults.js';
import { nodeFaults } from './node-faults.js';
import { probeFlags, readLatencies, readNode, readProcess, readStore } from './readings.js';
import { describeSamples, idleKinds, type Reading, type Sample } from './soak-report.js';
import { standbyFaults } from './standby-faults.js';
import { rest, Tally } from './tally.js';
import { TIMED_KINDS } from './timed-work.js';

export type SoakPlan = {
  readonly name: string;
  readonly minutes: number;
  readonly out: string;
  readonly probeFolder: string;
  readonly sampleMs: number;
  readonly warmUpMinutes: number;
};

/** A fault, until all servers have recovered from it. Times are of the wall clock, like fire times. */
type Strike = { readonly minute: number; readonly fromMs: number; text: string; toMs: number };

// prettier-ignore
const KINDS = [
  'new lock', 'contended lock', 'put and get', 'delete', 'lease', 'run once', 'cron', 'election', 'partition start',
  'checkpoint', 'short watch', 'watch event', 'sync', 'sync with roll-out', 'live change', 'short client',
  'closed visitor', 'killed visitor', 'counter', 'long hold', ...CRON_KINDS, ...TIMED_KINDS,
];
const CRON_REPLICAS = 3;
const RECOVERY_LIMIT_MS = 120_000;
const LOCK_HISTORY_HOLDS = 10_000;
const FILLERS = 50;
const CHILD_LIMIT_MS = 180_000;

/** The load, the faults and the samples of one soak. */
export class SoakRun {
  private readonly samples: Sample[] = [];
  private readonly problems: string[] = [];
  private readonly strikes: Strike[] = [];
  private readonly tally: Tally;
  private readonly faults: Faults;
  private startMs = performance.now();
  private resident: ChildProcess | null = null;

  constructor(
    private readonly cluster: ProcessCluster,
    private readonly plan: SoakPlan,
    private readonly stop: AbortController,
  ) {
    this.tally = new Tally(stop.signal);
    this.faults = (cluster.hasStandbys ? standbyFaults : nodeFaults)(cluster, this.tally, plan.minutes);
    writeFileSync(join(plan.out, 'samples.jsonl'), '');
  }

  /** Resolves when the time is over, the run is stopped, or it has found a problem. */
  async run(): Promise<{ readonly isPassed: boolean; readonly report: string }> {
    const { tally, plan, stop } = this;
    const clients = new ClientProcesses(plan.out, this.cluster.endpoints, tally, stop.signal);
    this.writeReport('starting');
    await using client = await connectToLeader(this.cluster);
    await this.prepare(client);
    this.startMs = performance.now();
    const resident = clients.start('resident', { execArgv: [...probeFlags(plan.probeFolder, plan.sampleMs)] });
    this.resident = resident;
    const audit = new CronAudit(plan.out, tally, (fromMs, toMs) => this.hadFault(fromMs, toMs));
    const loops = [
      tally.repeat('visit', 40_000, (round) =>
        clients.run(round % 3 === 1 ? 'killed visitor' : 'closed visitor', { timeout: CHILD_LIMIT_MS }),
      ),
      ...Array.from({ length: CRON_REPLICAS }, () =>
        tally.repeat('end of a cron replica', 1_000, () => clients.run('cron replica')),
      ),
      tally.repeat('cron audit', plan.sampleMs, () => audit.check(client)),
      this.syncRepeatedly(),
      this.strikeRepeatedly(),
      this.sampleRepeatedly(),
    ];
    while (!stop.signal.aborted && this.minute < plan.minutes && this.problems.length === 0) {
      this.lookForProblems(resident);
      await rest(500, stop.signal);
    }
    stop.abort();
    // A restart may wait for a node for minutes; ending the cluster ends it.
    await Promise.race([Promise.all(loops), rest(5_000)]);
    // Faults may have paused for half of the run.
    const faultMinutes = this.cluster.hasStandbys ? Infinity : undefined;
    const idle = [...idleKinds(this.samples, KINDS), ...idleKinds(this.samples, this.faults.kinds, faultMinutes)];
    this.problems.push(...tally.violations, ...idle.map((kind) => `no recent success of: ${kind}`));
    const isPassed = this.problems.length === 0;
    return { isPassed, report: this.writeReport(isPassed ? 'passed' : 'NOT PASSED') };
  }

  private get minute(): number {
    return (performance.now() - this.startMs) / 60_000;
  }

  /** No setting lowers the limit of the lock history, so it is filled at once instead of growing for half an hour. */
  private async prepare(client: Latchkey): Promise<void> {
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

  private async strikeRepeatedly(): Promise<void> {
    const { faults, tally, stop } = this;
    await rest(faults.intervalMs, stop.signal);
    await tally.repeat('turn for a fault', faults.intervalMs, async () => {
      // In a short run, the first faults may take longer than planned.
      if (this.strikes.length >= faults.kinds.length && faults.isCalm(this.minute)) return;
      const strike: Strike = { minute: this.minute, text: 'a fault', fromMs: Date.now(), toMs: Infinity };
      const round = this.strikes.push(strike) - 1;
      try {
        tally.succeeded(await faults.strike(round, (text) => (strike.text = text)));
      } finally {
        strike.toMs = Date.now();
      }
    });
  }

  private hadFault(fromMs: number, toMs: number = Date.now()): boolean {
    return this.strikes.some((strike) => strike.fromMs <= toMs && strike.toMs >= fromMs);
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
    const [leader = null] = cluster.hasStandbys
      ? await this.answered([cluster.activeProcess()])
      : statuses.filter(({ role }) => role === 'leader').map(({ nodeId }) => nodeId);
    const readings = await this.answered([
      readProcess('client', this.resident?.pid ?? 0, plan.probeFolder),
      ...this.readServers(leader),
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
    if (!this.hadFault(Date.now())) await this.faults.settle?.(leader);
  }

  /** With standbys, a process has a series for each role, because only the active one holds the state. */
  private readServers(leader: string | null): readonly Promise<Reading>[] {
    const { cluster, plan } = this;
    if (cluster.hasStandbys && leader === null) return [];
    const read = async (id: string): Promise<Reading> => {
      const reading = await readNode(cluster, id, plan.probeFolder);
      return cluster.hasStandbys ? { ...reading, subject: `${id} ${id === leader ? 'active' : 'standby'}` } : reading;
    };
    return [...cluster.ids.map(read), ...cluster.storeIds.map((id) => readStore(cluster, id))];
  }

  /** What is down on purpose leaves a gap; any other gap is counted. */
  private async answered<Answer>(asked: readonly Promise<Answer>[]): Promise<Answer[]> {
    const startMs = Date.now();
    return (await Promise.allSettled(asked)).flatMap((result) => {
      if (result.status === 'fulfilled') return [result.value];
      if (!this.hadFault(startMs) && !this.stop.signal.aborted) this.tally.failed('reading', result.reason);
      return [];
    });
  }

  private lookForProblems({ exitCode, signalCode }: ChildProcess): void {
    const { cluster, problems } = this;
    problems.push(...this.tally.violations);
    for (const { text, fromMs, toMs } of this.strikes)
      if (Math.min(toMs, Date.now()) - fromMs > RECOVERY_LIMIT_MS)
        problems.push(`no recovery within ${RECOVERY_LIMIT_MS} ms of: ${text}`);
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
    const { name, minutes, warmUpMinutes, out } = this.plan;
    const report = [
      `Soak of ${name}: ${state}, at minute ${this.minute.toFixed(1)} of ${minutes}`,
      ...[...new Set(this.problems)].map((problem) => `  ${problem}`),
      `\n${describeSamples(this.samples, warmUpMinutes)}`,
      '\nFaults',
      ...this.strikes.map(({ minute, text }) => `  minute ${minute.toFixed(1)}: ${text}`),
    ].join('\n');
    writeFileSync(join(out, 'report.txt'), `${report}\n`);
    return report;
  }
}
