import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileWhole } from '@latchkey/files';
import { clientUrl, type NodeDescription, type StorageKind } from '../cluster/cluster-description.js';
import { messageOf } from '../cli-error.js';
import { BoundedLog } from './bounded-log.js';
import {
  makeDirectory,
  nodeDirectory,
  postgresDirectory,
  removedMarker,
  type DataDirectory,
} from './data-directory.js';
import type { DatabaseStarter } from './embedded-database.js';
import { LogNotices, type LogNotice } from './log-notices.js';
import type { NodeState } from './cluster-state.js';
import { RestartDelay } from './restart-delay.js';
import { ServerProcess, type ServerExit } from './server-process.js';
import { SupervisedDatabase } from './supervised-database.js';

/** How long a node has to transfer leadership and exit before it is killed. */
const STOP_GRACE_MS = 8_000;

/** The exit code of a node that was removed from the cluster (`EXIT.removed` of the server). */
const REMOVED_EXIT_CODE = 5;

export type SupervisedNodeOptions = {
  readonly description: NodeDescription;
  readonly storage: StorageKind;
  readonly data: DataDirectory;
  readonly serverEntry: string;
  readonly startDatabase: DatabaseStarter;
  /** The server's environment, once the database's address is known. */
  readonly environment: (databaseUrl: string | null) => Readonly<Record<string, string>>;
  readonly events: SupervisedNodeEvents;
};

export type NodeDeath = {
  readonly id: string;
  readonly exit: ServerExit;
  /** The last warning or error of the process, or null. */
  readonly reason: string | null;
  /** Null if the node will not be restarted. */
  readonly restartInMs: number | null;
  /** The node exited because it was removed from the cluster. */
  readonly removed: boolean;
};

export type SupervisedNodeEvents = {
  /** Called when a process has started or exited, so that the state file can be updated. */
  readonly changed: () => void;
  readonly notice: (id: string, notice: LogNotice) => void;
  readonly died: (death: NodeDeath) => void;
};

/** One node of `up`: its database and its server process. Either is started again when it dies. */
export class SupervisedNode {
  readonly description: NodeDescription;
  readonly #options: SupervisedNodeOptions;
  readonly #log: BoundedLog;
  readonly #notices: LogNotices;
  readonly #delay = new RestartDelay();
  readonly #database: SupervisedDatabase;
  #server: ServerProcess | null = null;
  #restartTimer: NodeJS.Timeout | null = null;
  #stopping = false;
  #restarts = 0;
  #leftThisCluster = false;

  constructor(options: SupervisedNodeOptions) {
    this.#options = options;
    this.description = options.description;
    const directory = nodeDirectory(options.data, options.description.id);
    makeDirectory(directory);
    this.#log = new BoundedLog(join(directory, 'node.log'));
    this.#notices = new LogNotices((notice) => options.events.notice(options.description.id, notice), 'warn');
    this.#database = new SupervisedDatabase({
      dataDirectory: postgresDirectory(options.data, options.description.id),
      startDatabase: options.startDatabase,
      log: (line) => this.#log.write(Buffer.from(`postgres: ${line}\n`)),
      changed: options.events.changed,
      notice: (notice) => options.events.notice(options.description.id, notice),
      replaced: () => this.#databaseReplaced(),
    });
  }

  get state(): NodeState {
    const { description, data } = this.#options;
    return {
      id: description.id,
      clientUrl: clientUrl(description),
      peerUrl: description.peerUrl,
      logFile: join(nodeDirectory(data, description.id), 'node.log'),
      process: this.#server?.running === true ? this.#server.identity : null,
      postgres: this.#database.state,
      restarts: this.#restarts,
      removed: this.#isRemoved,
    };
  }

  /** Whether the node needs a Postgres that has not yet started. */
  get lacksDatabase(): boolean {
    return this.#options.storage === 'postgres' && this.#database.url === null;
  }

  /** Resolves when the process is spawned, before it is ready. Skips a removed node. @throws if its database does not start */
  async start(): Promise<void> {
    if (this.#isRemoved) {
      this.#options.events.notice(this.description.id, {
        level: 'warn',
        message: 'removed from the cluster: not started',
      });
      return;
    }
    if (this.#options.storage === 'postgres') await this.#database.start();
    if (!this.#stopping) this.#startServer();
  }

  /** Retries a database that failed to start, and starts the server once it is up. */
  startLater(error: unknown): void {
    this.#database.startLater(error);
    void this.#restart();
  }

  /** Stops the server process. Its database keeps running, because the node needs it to shut down gracefully. */
  async stopServer(): Promise<void> {
    this.#stopping = true;
    if (this.#restartTimer !== null) clearTimeout(this.#restartTimer);
    await this.#server?.stop(STOP_GRACE_MS);
  }

  async stopDatabase(): Promise<void> {
    this.#stopping = true;
    await this.#database.stop();
    this.#log.close();
  }

  /** Kills the server and its database without waiting. Used for a second Ctrl-C. */
  kill(): void {
    this.#stopping = true;
    this.#server?.kill();
    this.#database.kill();
  }

  #startServer(): void {
    const { serverEntry, environment, events } = this.#options;
    const startedAt = performance.now();
    const take = (chunk: Uint8Array): void => {
      this.#log.write(chunk);
      this.#notices.write(chunk);
    };
    this.#notices.reset();
    const server = ServerProcess.start(serverEntry, environment(this.#database.url), {
      stdout: take,
      stderr: take,
    });
    this.#server = server;
    events.changed();
    void server.exited.then((exit) => {
      if (exit.code === REMOVED_EXIT_CODE) this.#rememberRemoval();
      events.changed();
      if (!this.#stopping) this.#recover(exit, performance.now() - startedAt);
    });
  }

  #recover(exit: ServerExit, ranMs: number): void {
    const { events, storage, description } = this.#options;
    // A node on memory storage has lost its vote and log. Restarted under the same id, it could elect a second leader or lose
    // acknowledged writes.
    const removed = exit.code === REMOVED_EXIT_CODE;
    const restartInMs = storage === 'memory' || removed ? null : this.#delay.next(ranMs);
    events.died({ id: description.id, exit, reason: this.#notices.last?.message ?? null, restartInMs, removed });
    if (restartInMs === null || this.#stopping) return;
    this.#restartTimer = setTimeout(() => void this.#restart(), restartInMs);
  }

  /** Restarts the node, because it reads the database URL only at startup and the old password no longer works. */
  #databaseReplaced(): void {
    if (this.#stopping) return;
    const message = 'its database was replaced; restarting the node to resync from the leader';
    this.#options.events.notice(this.description.id, { level: 'warn', message });
    void this.#server?.stop(STOP_GRACE_MS);
  }

  get #isRemoved(): boolean {
    // On memory storage each `up` creates a new cluster, so the marker of an earlier cluster does not apply.
    if (this.#options.storage === 'memory') return this.#leftThisCluster;
    return existsSync(removedMarker(this.#options.data, this.description.id));
  }

  #rememberRemoval(): void {
    this.#leftThisCluster = true;
    if (this.#options.storage === 'memory') return;
    try {
      writeFileWhole(
        removedMarker(this.#options.data, this.description.id),
        'The cluster goes on without this node.\n',
      );
    } catch {
      // A full disk must not stop the other nodes. The next `up` starts this node, which learns of its removal again.
    }
  }

  async #restart(): Promise<void> {
    const startedAt = performance.now();
    try {
      await this.#database.available();
      if (this.#stopping) return;
      if (this.#server !== null) this.#restarts++;
      this.#startServer();
    } catch (error) {
      const { events, description } = this.#options;
      events.notice(description.id, { level: 'error', message: `it cannot be started: ${messageOf(error)}` });
      if (!this.#stopping) this.#recover({ code: null, signal: null }, performance.now() - startedAt);
    }
  }
}
