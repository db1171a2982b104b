import { hostname } from 'node:os';
import {
  Election,
  processBuildOf,
  SystemClock,
  type ClusterNode,
  type Loggers,
  type Route,
} from '@latchkey/node-service';
import { assertNever, invariant } from '@latchkey/raft';
import type { Contact, Roster } from '@latchkey/replica';
import { standbyMetrics } from '../features/metrics/standby-metrics.js';
import { loadStandbyAdapters } from '../adapters/adapters.js';
import { SYSTEM_RANDOM } from '../adapters/system-random.js';
import type { NodeSettings } from '../settings/settings.js';
import { Candidate } from './candidate.js';
import { CopyGuard } from '../copies/copy-guard.js';
import { FailedLoads } from './failed-loads.js';
import { Front } from './front/front.js';

export type StandbyProcessParts = {
  readonly settings: NodeSettings;
  readonly loggers: Loggers;
  /** Called when waiting cannot cure an error. The process should exit. */
  readonly onFailed: (error: unknown) => void;
  /** Called when a takeover begins to load the store. */
  readonly onLoading?: (load: Promise<unknown>) => void;
  /** Called after each takeover. */
  readonly onStarted: (node: ClusterNode) => void;
  /** Called when a node has stopped, so that its state is garbage. */
  readonly onStopped: () => void;
};

/** Anyone who reaches the port can present an unknown key, so that causes only one read of the database in this time. */
const LOOKUP_INTERVAL_MS = 200;

/** A process with `LATCHKEY_STANDBY`: it keeps the client port, and runs a node behind it while it has the claim. */
export class StandbyProcess {
  private readonly election: Election;
  private candidate: Candidate | null = null;
  private route: Route | null = null;
  private lookup: { readonly atMs: number; readonly done: Promise<unknown> } | null = null;

  private constructor(
    parts: StandbyProcessParts & { readonly copies: CopyGuard },
    private readonly front: Front,
    roster: Roster,
  ) {
    const { settings, loggers, onFailed } = parts;
    const build = processBuildOf(settings);
    const failedLoads = new FailedLoads();
    this.election = new Election({
      self: { name: hostname() + front.url.slice(front.url.lastIndexOf(':')), contact: front.contact, build },
      roster,
      clock: new SystemClock(),
      random: SYSTEM_RANDOM,
      logger: loggers.part('standby'),
      host: {
        createNode: (id, onNodeFailed) => {
          const own = { ...settings, standbys: this.election, lineage: () => parts.copies.watch.lineage };
          const onRenewing = (): void => void (this.route?.type === 'hold' && this.follow(this.route));
          return (this.candidate = new Candidate({
            ...parts,
            id,
            settings: own,
            onFailed: onNodeFailed,
            onRenewing,
            failedLoads,
          }));
        },
        route: (route) => this.follow(route),
        reachesTarget: () => front.reachesTarget,
        announceLeave: () => front.announceLeave(),
        canReach: (contact) => front.canReach(contact),
        hasWaitingClients: () => front.hasWaitingClients,
        fail: onFailed,
      },
    });
  }

  /** Resolves once the process listens, even if the database is down. */
  static async start(parts: StandbyProcessParts): Promise<StandbyProcess> {
    const { settings, loggers } = parts;
    let started: StandbyProcess | null = null;
    await settings.clientTls?.credentials.verify();
    const front = await Front.open(settings, loggers, {
      contactOf: async (publicKey) => started?.contactOf(publicKey) ?? null,
      onLinkChanged: () => started?.election.linkChanged(),
      onTargetLeaves: () => started?.election.ownerLeaves(),
      metrics: () => standbyMetrics(started?.front.isReady ?? false),
    });
    const { databaseUrl: url, nodeId, clusterId } = settings;
    const adapters = await loadStandbyAdapters();
    const copies = new CopyGuard(settings, loggers, adapters);
    const roster = new adapters.PostgresRoster({ url, nodeId, clusterId, copies: copies.watch });
    await roster.checkSetup();
    started = new StandbyProcess({ ...parts, copies }, front, roster);
    started.election.start();
    await started.candidate?.built;
    return started;
  }

  get url(): string {
    return this.front.url;
  }

  get isReady(): boolean {
    return this.election.state !== 'loading';
  }

  get isNeeded(): boolean {
    return this.candidate?.isReady() === true || this.election.hasOnlyCopy;
  }

  async stop(): Promise<void> {
    this.front.beginStop();
    await this.election.resign();
    await this.front.close();
    await this.election.close();
  }

  private follow(route: Route): void {
    const server = this.candidate?.server ?? undefined;
    this.route = route;
    switch (route.type) {
      case 'serve':
        invariant(server !== undefined, 'a node serves before it has started');
        return this.front.serve(server, this.candidate?.isReady);
      case 'forward':
        return this.front.forward(route.target, route.readiness);
      case 'hold':
        return this.front.hold(this.candidate?.renewingServer);
      case 'refuse':
        return this.front.refuse(route.reason, route.hasNode ? server : undefined, route.keepsClients);
      default:
        return assertNever(route);
    }
  }

  private async contactOf(publicKey: string): Promise<Contact | null> {
    const find = (): Contact | null =>
      this.election
        .processes()
        // A pooled standby that is cut from the database counts as absent, but can still forward.
        .filter(({ liveness, heartbeat }) => liveness !== 'absent' || heartbeat !== null)
        .find(({ contact }) => contact.publicKey === publicKey)?.contact ?? null;
    const known = find();
    if (known !== null) return known;
    const atMs = performance.now();
    if (this.lookup === null || atMs - this.lookup.atMs >= LOOKUP_INTERVAL_MS)
      this.lookup = { atMs, done: this.election.refresh() };
    await this.lookup.done;
    return find();
  }
}
