import { Inject, Injectable } from '@nestjs/common';
import { isLeaseIdText, type ResultOf, type WireLock, type WireQueueEntry } from '@latchkey/contracts';
import { ClusterNode, instanceOf, WireError, wireError } from '@latchkey/node-service';
import { leaseId, leaseNeed, queueNeed, type KeyRecord } from '@latchkey/state-machine';
import { configBytes, configValue, type ConfigValue } from '../config/values/config-key.js';
import type { Json } from '../../api/responses/api-schemas.js';
import { JsonText, LazyList } from '../../json/json-chunks.js';
import type { ApiRequests, RequestFields } from '../../api/requests/api-requests.js';
import type { CampaignBody, ProclaimBody } from './elections.dto.js';

const SPACE = 'elections';

type LeaderEvent = Omit<Json<'LeaderEvent'>, 'leader'> & { readonly leader: JsonText | null };

/** An election is a lock whose queue entries have a JSON value. */
@Injectable()
export class ElectionsService {
  private readonly leaderTexts = new WeakMap<KeyRecord, JsonText>();

  constructor(@Inject(ClusterNode) private readonly node: ClusterNode) {}

  async list(requests: ApiRequests, prefix: string | undefined): Promise<Json<'ListElectionsResponse'>> {
    const { locks, ...rest } = await requests.execute('lockList', { space: SPACE, prefix });
    return { elections: new LazyList(locks, jsonElection), ...rest };
  }

  async inspect(requests: ApiRequests, name: string): Promise<Json<'Election'>> {
    return jsonElection(await requests.execute('lockInspect', { space: SPACE, name }));
  }

  /** @param acquire waits for as long as the client stays connected */
  async campaign(
    name: string,
    { lease, waitMs, stayQueued, value = null }: CampaignBody,
    acquire: (request: RequestFields<'acquire'>) => Promise<ResultOf<'acquire'>>,
  ): Promise<ResultOf<'acquire'>> {
    try {
      const wait = { waitMs: waitMs ?? 0, stayQueued: stayQueued ?? undefined };
      return await acquire({ space: SPACE, name, lease, ...wait, value: configBytes(value) });
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      const { code, message, details } = error.body;
      const holder = details['holder'] ?? {};
      const leader = jsonCandidate(holder);
      if (code === 'LOCK_HELD') throw wireError(code, 'another lease is the leader', { leader });
      if (code !== 'LOCK_WAIT_TIMEOUT' || !('holder' in details)) throw error;
      const owner = 'value' in leader ? leader.value : null;
      throw wireError(code, message, { ...details, holder: { ...holder, owner }, leader });
    }
  }

  /** Changes the leader's value, provided that the lease still leads. */
  async proclaim(
    requests: ApiRequests,
    name: string,
    { lease, value }: ProclaimBody,
    idempotencyKey: string | undefined,
  ): Promise<Json<'Written'>> {
    const [leader] = (await requests.execute('lockInspect', { space: SPACE, name })).holders;
    const ownLease = isLeaseIdText(lease) ? [leaseNeed(leaseId(lease))] : [];
    await requests.authorize(queueNeed('lock', SPACE, Buffer.from(name).toString('latin1')), ...ownLease);
    if (leader?.lease !== lease) throw notLeader();
    const key = `${SPACE}/${name}/${lease}`;
    const { succeeded, revision } = await requests.execute(
      'txn',
      {
        compare: [{ range: { key }, target: 'createRevision', result: 'equal', operand: leader.fencingToken }],
        success: [{ op: 'put', key, value: configBytes(value), lease }],
        failure: [],
      },
      { idempotencyKey },
    );
    if (!succeeded) throw notLeader();
    return { revision };
  }

  /**
   * Refuses what any other read of the election would.
   * @returns a function that gives an event if the leader or its value has changed since its last call, and otherwise null.
   * Each event is complete, so a client that reconnects needs no position.
   */
  async leaderChanges(requests: ApiRequests, name: string): Promise<() => LeaderEvent | null> {
    await requests.execute('lockInspect', { space: SPACE, name });
    const { reader } = this.node.state;
    const nameBytes = Buffer.from(name).toString('latin1');
    let sentRevision: number | undefined = 0;
    return () => {
      const record = reader.queue(SPACE, nameBytes, 1)[0]?.record;
      if (record?.modRevision === sentRevision) return null;
      sentRevision = record?.modRevision;
      return { name, revision: reader.revision, leader: record === undefined ? null : this.leaderText(record) };
    };
  }

  /** The leader's JSON, which is serialized once for all watchers. */
  private leaderText(record: KeyRecord): JsonText {
    const known = this.leaderTexts.get(record);
    if (known !== undefined) return known;
    const instance = record.leaseId === null ? null : instanceOf(this.node.state.reader, record.leaseId);
    const leader = { lease: record.leaseId, instance, fencingToken: record.createRevision };
    // This is one step anyway, and `jsonChunks` would take several times as long.
    const text = new JsonText([JSON.stringify({ ...leader, ...configValue(record.value) })]);
    this.leaderTexts.set(record, text);
    return text;
  }
}

const notLeader = (): Error => wireError('LOCK_NOT_HELD', 'this lease is not the leader');

function jsonElection({ name, holders: [leader], queue, more }: WireLock): Json<'Election'> {
  return {
    name,
    leader: leader === undefined ? null : jsonCandidate(leader),
    candidates: new LazyList(queue, (candidate) => jsonCandidate(candidate)),
    more,
  };
}

function jsonCandidate<Entry extends Partial<WireQueueEntry>>({
  owner,
  mode: _mode,
  ...entry
}: Entry): Omit<Entry, 'owner' | 'mode'> & ConfigValue {
  return { ...entry, ...(owner instanceof Uint8Array ? configValue(owner) : { value: null }) };
}
