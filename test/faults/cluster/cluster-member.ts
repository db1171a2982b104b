import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { launchNode, type NodePlace } from '../../support/launcher/nodes.js';
import type { Program } from '../../support/launcher/program.js';
import { Pooler } from '../../support/poolers.js';
import { waitFor } from '../../support/wait-for.js';
import { startEmbeddedPostgres, type EmbeddedPostgres } from '../../../apps/cli/src/postgres/embedded-postgres.js';
import { withRuntimeSettings } from '../../../apps/cli/src/supervisor/node-runtime.js';
import { builtFile } from '../../support/launcher/built-file.js';
import type { ProbeQuestion, ProbeReport } from './node-probe-messages.js';
import { killTree } from './process-tree.js';

const PROBE = 'faults/test/faults/cluster/node-probe.js';
const POSTGRES_START_LIMIT_MS = 600_000;
/** A node that ended by itself is started again after so long, as any supervisor would. */
const RESTART_DELAY_MS = 500;
const REPORT_LIMIT_MS = 120_000;
const KEEP_ALIVE_MS = 1_000;

/** An end of a node that nobody here had asked for. */
export type UnaskedEnd = { readonly id: string; readonly code: number | null; readonly signal: NodeJS.Signals | null };

/** One node and its own Postgres, as processes that can be killed one by one. */
export class ClusterMember {
  readonly unaskedEnds: UnaskedEnd[] = [];
  /** The member whose Postgres this one uses instead of its own. */
  storeOwner: ClusterMember | null = null;
  hasPooler = false;
  /** It outlives restarts of its Postgres. */
  private pooler: Pooler | null = null;
  private node: Program | null = null;
  /** Null while it is down. */
  private postgres: EmbeddedPostgres | null = null;
  /** Kept over restarts: a node that outlives its Postgres finds it again where it was. */
  private postgresPort = 0;
  private knownDatabaseUrl = '';
  private shallRun = false;
  /** A start that is under way, whatever comes of it. */
  private postgresStart: Promise<unknown> = Promise.resolve();
  private ending: Promise<void> | null = null;

  constructor(
    readonly place: NodePlace,
    private readonly directory: string,
    /** Without LATCHKEY_DATABASE_URL. */
    private readonly settings: Readonly<Record<string, string>>,
    /** Of Node, such as --cpu-prof. */
    private readonly nodeFlags: readonly string[],
  ) {
    mkdirSync(directory, { recursive: true, mode: 0o755 });
  }

  get pid(): number | null {
    return this.node?.child.pid ?? null;
  }

  get postgresPid(): number | null {
    return this.postgres?.pid ?? null;
  }

  get databaseUrl(): string {
    return (this.storeOwner ?? this).knownDatabaseUrl;
  }

  /** Does nothing without a Postgres of its own. @throws Error when it does not start in time, or the member has ended */
  async startPostgres(): Promise<void> {
    if (this.isEmbedded || this.storeOwner !== null) return;
    // Somebody's outgoing connection may have the port for a moment.
    const start = waitFor(
      `the Postgres of ${this.place.id}`,
      async () => (this.ending === null ? this.startedPostgres() : 'ended'),
      POSTGRES_START_LIMIT_MS,
    ).then(async (outcome) => {
      if (outcome === 'started' && this.hasPooler)
        this.pooler ??= await Pooler.pgbouncer(this.databaseUrl, { folder: this.directory });
      return outcome;
    });
    this.postgresStart = start.catch(() => undefined);
    if ((await start) === 'ended') throw new Error(`${this.place.id} has ended`);
  }

  /** The postmaster and its children; resolves when they are gone. */
  async killPostgres(): Promise<void> {
    const { postgres } = this;
    if (postgres === null) return;
    this.postgres = null;
    await killTree(postgres.pid);
    // The server keeps nobody from ending, so that this would be the end of a process with nothing else to wait for.
    const keepAlive = setInterval(() => undefined, KEEP_ALIVE_MS);
    await postgres.exited;
    clearInterval(keepAlive);
  }

  /** A fast shutdown, as in a planned restart. */
  async stopPostgres(): Promise<void> {
    const { postgres } = this;
    this.postgres = null;
    await postgres?.stop();
  }

  startNode(): void {
    if (this.ending !== null) return;
    this.shallRun = true;
    const store = this.isEmbedded
      ? { LATCHKEY_DATA_DIR: this.storeDirectory }
      : { LATCHKEY_DATABASE_URL: (this.storeOwner ?? this).pooler?.url ?? this.databaseUrl };
    const node = launchNode(withRuntimeSettings({ ...this.place.settings, ...this.settings, ...store }), {
      nodeFlags: ['--enable-source-maps', '--import', builtFile(PROBE), ...this.nodeFlags],
      logFile: join(this.directory, 'node.log'),
      ipc: true,
    });
    this.node = node;
    node.child.on('exit', (code, signal) => {
      if (this.node === node) this.node = null;
      if (!this.shallRun) return;
      this.unaskedEnds.push({ id: this.place.id, code, signal });
      setTimeout(() => {
        if (this.shallRun && this.node === null) this.startNode();
      }, RESTART_DELAY_MS).unref();
    });
  }

  /** It stays down until `startNode`. @returns its exit code */
  async endNode(signal: 'SIGKILL' | 'SIGTERM'): Promise<number | null> {
    this.shallRun = false;
    return (await this.node?.stop(signal)) ?? null;
  }

  beginWindow(): void {
    this.ask({ type: 'beginWindow' });
  }

  /** @throws Error when the node does not run */
  async report(): Promise<ProbeReport> {
    const { node } = this;
    if (node === null) throw new Error(`${this.place.id} does not run`);
    const answered = once(node.child, 'message', { signal: AbortSignal.timeout(REPORT_LIMIT_MS) });
    this.ask({ type: 'report' });
    const [report] = (await answered) as [ProbeReport];
    return report;
  }

  /**
   * For the end: nothing is kept, so nothing is waited for that only makes it orderly. Nothing starts any more, whatever is
   * asked for meanwhile. May be called again.
   */
  end(): Promise<void> {
    this.ending ??= this.endAll();
    return this.ending;
  }

  private get isEmbedded(): boolean {
    return this.settings['LATCHKEY_STORAGE'] === 'embedded';
  }

  private get storeDirectory(): string {
    return join(this.directory, this.isEmbedded ? 'embedded' : 'postgres');
  }

  private async endAll(): Promise<void> {
    await this.endNode('SIGKILL');
    // One that is only half there cannot be killed, and would stay.
    await this.postgresStart;
    await this.pooler?.[Symbol.asyncDispose]();
    await this.killPostgres();
  }

  private async startedPostgres(): Promise<'started'> {
    const dataDirectory = this.storeDirectory;
    const postgres = await startEmbeddedPostgres({ dataDirectory, port: this.postgresPort, log: () => undefined });
    this.postgres = postgres;
    this.postgresPort = postgres.port;
    this.knownDatabaseUrl = postgres.url;
    return 'started';
  }

  private ask(question: ProbeQuestion): void {
    if (this.node?.child.connected === true) this.node.child.send(question);
  }
}
