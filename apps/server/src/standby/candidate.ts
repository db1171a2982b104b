import type { Server } from 'node:http';
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import {
  factsOf,
  loadForTakeover,
  type CandidateNode,
  type ClusterNode,
  type Loggers,
  type NodeFacts,
  type NodeService,
} from '@latchkey/node-service';
import { invariant } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import { buildNode, type BuiltNode } from '../application/node-process.js';
import { NODE_SERVICE } from '../injection-tokens.js';
import type { NodeSettings } from '../settings/settings.js';
import type { CopyGuard } from '../copies/copy-guard.js';
import type { FailedLoads } from './failed-loads.js';
import { refusingCallers } from './refuse-callers.js';

export type CandidateParts = {
  readonly id: string;
  readonly settings: NodeSettings;
  readonly loggers: Loggers;
  readonly copies: CopyGuard;
  readonly failedLoads: FailedLoads;
  readonly onFailed: (error: unknown) => void;
  readonly onLoading?: (load: Promise<unknown>) => void;
  /** Called when `renewingServer` has been set. */
  readonly onRenewing: () => void;
  readonly onStarted: (node: ClusterNode) => void;
  readonly onStopped: () => void;
};

/** A node whose application is built while its process stands by, so that a takeover only has to load the store. */
export class Candidate implements CandidateNode {
  /** Set once the node has started. */
  server: Server | null = null;
  /** Set while the node renews leases and loads. */
  renewingServer: Server | undefined;
  readonly built: Promise<BuiltNode>;
  private node: ClusterNode | null = null;
  private starting: Promise<void> | null = null;
  private isStopped = false;

  constructor(private readonly parts: CandidateParts) {
    this.built = this.build();
    this.built.catch(parts.onFailed);
  }

  readonly isReady = (): boolean => this.node?.isReady === true;

  start(): Promise<void> {
    const { id, copies } = this.parts;
    if (this.starting !== null) return this.starting;
    this.starting = this.load().catch(async (error: unknown) => {
      throw await copies.explain(id, error);
    });
    this.parts.failedLoads.follow(this.starting);
    this.parts.onLoading?.(this.starting);
    return this.starting;
  }

  facts(): NodeFacts | null {
    return this.node && factsOf(this.node);
  }

  async retire(): Promise<void> {
    try {
      await (await this.built).retire();
    } catch (error) {
      this.parts.loggers.part('standby').warn('the node did not stop cleanly', { error });
    }
  }

  rescue(former: Candidate, confirm: () => Promise<boolean>): void {
    const { node } = this;
    invariant(node !== null && former.node !== null, 'a rescue needs two nodes that have started');
    former.node.rescue = { confirm, openView: () => node.openCheckpoint() };
    this.server = former.server;
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    // The caller of `start` reports its error.
    await this.starting?.catch(() => undefined);
    try {
      await (await this.built).stop();
    } catch (error) {
      this.parts.loggers.part('standby').warn('the node did not stop cleanly', { error });
    }
    this.parts.onStopped();
  }

  private async build(): Promise<BuiltNode> {
    const { id, settings, loggers, copies } = this.parts;
    const stores = refusingCallers(await copies.stores(id), settings, loggers.part('peers'));
    const onFailed = (cause: unknown): void => void copies.explain(id, cause).then(this.parts.onFailed);
    const onRemoved = (): void => onFailed(new Error('this node was removed from its cluster'));
    const node = await buildNode(settings, loggers, { onFailed, onRemoved }, stores);
    await node.app.init();
    await node.app.getHttpAdapter().getInstance().ready();
    return node;
  }

  private async load(): Promise<void> {
    const node = await this.built;
    const { id, copies, failedLoads, onRenewing } = this.parts;
    await loadForTakeover(node.app.get<NodeService>(NODE_SERVICE), {
      prepare: (onLeasesKept) => copies.prepare(id, onLeasesKept),
      allowsRenewals: () => failedLoads.allowsRenewals,
      setRenewing: (isRenewing) => {
        this.renewingServer = isRenewing ? node.app.getHttpServer() : undefined;
        if (isRenewing) onRenewing();
      },
      busyMs: () => performance.eventLoopUtilization().active,
      start: () => node.start(),
      isStopped: () => this.isStopped,
      sleep: setTimeout,
    });
    refuseOtherMembers(node.clusterNode);
    this.server = node.app.getHttpServer();
    this.node = node.clusterNode;
    this.parts.onStarted(node.clusterNode);
  }
}

/** The check before the claim finds only voters. */
function refuseOtherMembers({ replica }: ClusterNode): void {
  const { nodeId, membership } = replica.status();
  const members = new Set([...membership.voters, ...membership.votersOutgoing, ...membership.learners]);
  members.delete(nodeId);
  if (members.size === 0) return;
  const names = [...members].join(', ');
  throw new LogStoreError('foreign', `LATCHKEY_STANDBY is for a cluster of one node, but this one also has ${names}`);
}
