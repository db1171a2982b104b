import {
  MAX_KEY_BYTES,
  type ActivityResult,
  type BrowsePage,
  type QueueDetail,
  type QueueSummary,
  type SessionSummary,
  type SettingSummary,
  type SettingTreeEntry,
  type SyncedKey,
  type WireQueueSpace,
} from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import { key as toKey, prefixRange, queueNeed, singleKey, type Need } from '@latchkey/state-machine';
import type { ClusterNode } from '../../cluster/cluster-node.js';
import type { NodeEvents } from '../../cluster/node-events.js';
import { settingKey } from '../../config/settings/config-command.js';
import type { LockView } from '../../locks/lock-view.js';
import type { ProblemFinder } from '../problems/problem-finder.js';
import { bytesOfText } from '../../wire/key-text.js';
import { errorBodyOfReplica, wireError } from '../../wire/wire-error.js';
import { ActivityLog } from './activity-log.js';
import { ElectionTerms } from './election-terms.js';
import type { PageRequest } from './listing.js';
import { describeQueue, listQueues, type QueuePageRequest, type QueueContext } from './queue-listing.js';
import { listSessions } from './session-listing.js';
import { describeSetting, listChanges, listSettingTree, SETTINGS_ROOT } from './setting-listing.js';
import type { AccessControl } from '../../auth/access-control.js';
import type { Principal } from '../../auth/principal.js';
import { listSynced } from './synced-listing.js';
import { viewerOf } from './viewer.js';
import type { LeaseClient } from '../../leases/lessor/index.js';
import { withTimeLeft } from '../../locks/time-left.js';

/** How many listings may run at once. Each may hold a list of all names in memory. */
const MAX_RUNNING_LISTINGS = 32;

type BrowseParts = {
  readonly node: ClusterNode;
  readonly events: NodeEvents;
  readonly clock: Clock;
  readonly locks: LockView;
  readonly leases: LeaseClient;
  readonly access: AccessControl;
  readonly problems: ProblemFinder;
};

/**
 * Paged, searchable listings for people. They read this node's state without a read barrier, so they do not load the
 * leader and still work when there is none.
 */
export class Browse {
  private readonly terms = new ElectionTerms();
  private readonly activityLog: ActivityLog;
  private runningCount = 0;

  constructor(private readonly parts: BrowseParts) {
    const { node, events, clock } = parts;
    this.activityLog = new ActivityLog(clock);
    node.state.onApply((result, proposedAtMs) => this.activityLog.applied(result, proposedAtMs));
    node.state.onApplyInParts((result, proposedAtMs) => this.terms.applied(result, proposedAtMs));
    node.state.onReplaced(() => this.terms.replaced());
    events.onPersisted(({ durationMs }) => this.activityLog.persisted(durationMs));
    events.onLeadershipReady(() => (this.activityLog.isLeading = true));
    events.onRoleChanged(() => (this.activityLog.isLeading = false));
    node.serveAsLeader('activity', async () => Buffer.from(JSON.stringify(this.ownActivity())));
  }

  async queues(space: WireQueueSpace, page: QueuePageRequest, principal: Principal): Promise<BrowsePage<QueueSummary>> {
    const listed = await this.run(principal, [], (context) => listQueues(context, space, page));
    return this.withTimeLeft(listed, listed.items);
  }

  async queue(space: WireQueueSpace, name: string, principal: Principal): Promise<QueueDetail> {
    const queue = await this.run(principal, [queueNeed('read', space, bytesOfText(name))], (context) =>
      describeQueue(context, space, name),
    );
    return this.withTimeLeft(queue, [queue]);
  }

  settingTree(folder: string, page: PageRequest, principal: Principal): Promise<BrowsePage<SettingTreeEntry>> {
    return this.run(principal, [], (context) => listSettingTree(context, folder, page));
  }

  async setting(path: string, principal: Principal): Promise<SettingSummary | null> {
    const key = SETTINGS_ROOT + bytesOfText(path);
    if (key.length > MAX_KEY_BYTES)
      throw wireError(
        'INVALID_ARGUMENT',
        `path: must not be longer than ${MAX_KEY_BYTES - SETTINGS_ROOT.length} bytes`,
        { field: 'path' },
      );
    return this.run(principal, [{ permission: 'read', range: singleKey(toKey(key)) }], (context) =>
      describeSetting(context, toKey(key)),
    );
  }

  async synced(namespace: string, prefix: string, principal: Principal): Promise<BrowsePage<SyncedKey>> {
    if (settingKey(namespace).length > MAX_KEY_BYTES)
      throw wireError('INVALID_ARGUMENT', 'namespace: is too long for a key', { field: 'namespace' });
    return this.run(
      principal,
      [{ permission: 'read', range: prefixRange(settingKey(namespace)) }],
      ({ reader, clock }) => schedulerOf(clock).share(listSynced(reader, namespace, prefix)),
    );
  }

  changes(page: PageRequest, principal: Principal): Promise<BrowsePage<SettingSummary>> {
    return this.run(principal, [], (context) => listChanges(context, page));
  }

  sessions(page: PageRequest, principal: Principal): Promise<BrowsePage<SessionSummary>> {
    return this.run(principal, [], (context) => listSessions(context, page));
  }

  async activity(principal: Principal): Promise<ActivityResult> {
    const { node, access, clock } = this.parts;
    await access.authorize(principal, []);
    if (node.replica.status().leaderId === null) return this.ownActivity();
    try {
      const answer = await node.askLeader('activity', new Uint8Array());
      // A leader of 1.0 sends no time.
      return { nowMs: Math.round(clock.wallTimeMs()), ...JSON.parse(new TextDecoder().decode(answer)) };
    } catch (error) {
      if (errorBodyOfReplica(error) === null) throw error;
      return this.ownActivity();
    }
  }

  private withTimeLeft<Result>(result: Result, queues: readonly QueueSummary[]): Result | Promise<Result> {
    const { node, leases } = this.parts;
    if (node.replica.status().leaderId === null) return result;
    return withTimeLeft(
      leases,
      result,
      queues.flatMap(({ holders }) => holders),
    );
  }

  private ownActivity(): ActivityResult {
    const { node, clock } = this.parts;
    return {
      nodeId: node.replica.status().nodeId,
      nowMs: Math.round(clock.wallTimeMs()),
      samples: this.activityLog.samples(),
    };
  }

  private async run<Result>(
    principal: Principal,
    needs: readonly Need[],
    list: (context: QueueContext) => Result | Promise<Result>,
  ): Promise<Result> {
    const { node, clock, locks, access, problems } = this.parts;
    await access.authorize(principal, needs);
    const { reader } = node.state;
    if (reader.lastApplied === 0) throw wireError('UNAVAILABLE', 'this node has not loaded its state yet');
    if (this.runningCount >= MAX_RUNNING_LISTINGS)
      throw wireError('OVERLOADED', `this node runs its limit of ${MAX_RUNNING_LISTINGS} listings; retry later`);
    this.runningCount += 1;
    try {
      const viewer = viewerOf(access.guard(principal, []), reader);
      return await list({ reader, clock, locks, problems, terms: this.terms, viewer });
    } finally {
      this.runningCount -= 1;
    }
  }
}
