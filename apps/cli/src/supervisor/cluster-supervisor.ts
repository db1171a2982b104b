import { existsSync } from 'node:fs';
import { failure } from '../cli-error.js';
import type { ClusterDescription } from '../cluster/cluster-description.js';
import { readClusterFile } from '../cluster/cluster-file.js';
import { environmentOfSupervisedNode, type Environment } from '../cluster/node-environment.js';
import { writeClusterFile } from './cluster-plan.js';
import { removeClusterState, writeClusterState, type NodeState } from './cluster-state.js';
import { postgresDirectory, type DataDirectory } from './data-directory.js';
import type { DatabaseStarter } from './embedded-database.js';
import type { LogNotice } from './log-notices.js';
import { identityOf } from '../processes/process-identity.js';
import type { ServerExit } from './server-process.js';
import { SupervisedNode, type NodeDeath } from './supervised-node.js';
import { withEncryptionKey } from './default-encryption-key.js';

export type SupervisorOptions = {
  readonly data: DataDirectory;
  readonly description: ClusterDescription;
  readonly serverEntry: string;
  readonly startDatabase: DatabaseStarter;
  readonly environment: Environment;
  readonly onNotice: (id: string, notice: LogNotice) => void;
  /** A node died after the start. */
  readonly onDied: (death: NodeDeath) => void;
};

/** All nodes of one `up`: started side by side, stopped in order, and written to the state file at every change. */
export class ClusterSupervisor {
  readonly #options: SupervisorOptions;
  readonly #nodes: readonly SupervisedNode[];
  readonly #up = identityOf(process.pid);
  readonly #startFailure: Promise<never>;
  #failStart: (error: Error) => void = () => undefined;
  #started = false;
  #stopping = false;
  #closed = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#startFailure = new Promise((_, reject) => {
      this.#failStart = reject;
    });
    this.#startFailure.catch(() => undefined);
    this.#nodes = options.description.nodes.map((node) => this.#supervise(node.id));
  }

  get states(): readonly NodeState[] {
    return this.#nodes.map((node) => node.state);
  }

  /** Rejects when a node dies before `startCompleted` is called: a wrong setting would only fail again and again. */
  get startFailure(): Promise<never> {
    return this.#startFailure;
  }

  startCompleted(): void {
    this.#started = true;
  }

  /**
   * Starts all nodes. If an existing database fails to start and the other nodes are a majority, it is retried in the background.
   * @throws when a database or a process does not start
   */
  async start(): Promise<void> {
    const hadDatabase = this.#nodes.map((node) => existsSync(this.#postgresOf(node)));
    const starts = await Promise.allSettled(this.#nodes.map((node) => node.start()));
    const present = this.#nodes.filter(({ state }) => !state.removed).length;
    const failed = starts.filter((start) => start.status === 'rejected').length;
    const canGoOn = !this.#stopping && 2 * failed < present;
    for (const [at, node] of this.#nodes.entries()) {
      const start = starts[at];
      if (start?.status !== 'rejected') continue;
      // Only a database failure is retried. After any other, a retry would start a second Postgres on the same data.
      if (!canGoOn || hadDatabase[at] !== true || !node.lacksDatabase) throw start.reason;
      this.#goOnWithout(node, start.reason);
    }
  }

  /** Stops the nodes, and then their databases. */
  async stop(): Promise<void> {
    this.#started = true;
    this.#stopping = true;
    await Promise.all(this.#nodes.map((node) => node.stopServer()));
    const stopped = await Promise.allSettled(this.#nodes.map((node) => node.stopDatabase()));
    this.#closed = true;
    // When a database could not be stopped, the next `up` needs the file to find it.
    if (stopped.every((result) => result.status === 'fulfilled')) removeClusterState(this.#options.data);
  }

  kill(): void {
    for (const node of this.#nodes) node.kill();
  }

  #goOnWithout(node: SupervisedNode, reason: unknown): void {
    node.startLater(reason);
    const message = `if its database cannot be repaired, stop the cluster, delete ${this.#postgresOf(node)} and start again`;
    this.#options.onNotice(node.description.id, { level: 'warn', message });
  }

  #postgresOf(node: SupervisedNode): string {
    return postgresDirectory(this.#options.data, node.description.id);
  }

  #supervise(id: string): SupervisedNode {
    const { data, description, serverEntry, startDatabase, onNotice } = this.#options;
    const node = description.nodes.find((candidate) => candidate.id === id);
    if (node === undefined) throw failure(`no node ${id}`);
    return new SupervisedNode({
      description: node,
      storage: description.storage,
      data,
      serverEntry,
      startDatabase,
      environment: (databaseUrl) => {
        this.#describeDatabase(id, databaseUrl);
        return withEncryptionKey(
          this.#options.data,
          environmentOfSupervisedNode(description, { ...node, databaseUrl }, this.#options.environment),
          (message) => {
            if (this.#started) onNotice(id, { level: 'warn', message });
          },
        );
      },
      events: {
        changed: () => this.#writeState(),
        notice: onNotice,
        died: (death) => this.#died(death),
      },
    });
  }

  #died(death: NodeDeath): void {
    // A node that was removed while it was down exits during startup. That does not fail the start.
    if (this.#started || death.removed) return this.#options.onDied(death);
    this.#failStart(failure(`node ${death.id} did not start: ${death.reason ?? describeExit(death.exit)}`));
  }

  /** Records a database URL in the cluster file, for `latchkey node`. Rereads the file, which the user may have edited meanwhile. */
  #describeDatabase(id: string, databaseUrl: string | null): void {
    if (databaseUrl === null) return;
    const { data } = this.#options;
    try {
      const written = readClusterFile(data.clusterFile);
      if (written.nodes.some((node) => node.id === id && node.databaseUrl === databaseUrl)) return;
      const nodes = written.nodes.map((node) => (node.id === id ? { ...node, databaseUrl } : node));
      writeClusterFile(data, { ...written, nodes });
    } catch {
      // A full disk, or a file that is being edited, must not keep the node down: its next start writes it again.
    }
  }

  #writeState(): void {
    if (this.#closed) return;
    const { clusterId, storage } = this.#options.description;
    const nodes = this.states;
    const endpoints = nodes.filter((node) => !node.removed).map((node) => node.clientUrl);
    try {
      writeClusterState(this.#options.data, { version: 1, clusterId, storage, up: this.#up, endpoints, nodes });
    } catch {
      // A full disk must not end the cluster: the next change writes it again.
    }
  }
}

export function describeExit(exit: ServerExit): string {
  if (exit.signal !== null) return `ended by ${exit.signal}`;
  return exit.code === null ? 'ended' : `ended with exit code ${exit.code}`;
}
