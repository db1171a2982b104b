import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Cluster, Settings } from '../../peers/system.js';
import { within } from '../../peers/within.js';
import { valueOf, writeOf } from '../bench-data.js';
import type { Following } from '../workload-names.js';
import { closeAll, openMany } from './crowd.js';
import { DeliveryLog } from './delivery-log.js';

/** The replicas start over one period of their renewals. Those of a real fleet are not in step either. */
const START_SPREAD_MS = 3_333;
const CHANGE_LIMIT_MS = 60_000;

/** Clients that follow one value, each on its own connection. */
export class ReplicaFleet {
  #lastWrite = 0;

  private constructor(
    private readonly replicas: readonly Client[],
    private readonly log: DeliveryLog,
    private readonly write: (value: Uint8Array) => Promise<unknown>,
  ) {}

  static async open(cluster: Cluster, writer: Client, count: number, following: Following): Promise<ReplicaFleet> {
    const channelOf = (client: Client): Settings => (following === 'setting' ? (client.settings ?? client) : client);
    const key = `followed/${randomUUID()}`;
    const log = new DeliveryLog(count);
    await channelOf(writer).insert(key, valueOf(0));
    log.sent(0, performance.now());
    const startMs = performance.now();
    const replicas = await openMany(count, async (position) => {
      await sleep(Math.max(0, startMs + (position * START_SPREAD_MS) / count - performance.now()));
      const replica = await cluster.connect('replica');
      await channelOf(replica).watch(key, (value) => log.delivered(position, writeOf(value), performance.now()));
      return replica;
    });
    return new ReplicaFleet(replicas, log, (value) => channelOf(writer).put(key, value));
  }

  /** Changes the value, and returns the time from the call until the last replica has it. */
  async change(): Promise<number> {
    const write = (this.#lastWrite += 1);
    const sentMs = performance.now();
    this.log.sent(write, sentMs);
    const delivered = Promise.all([this.write(valueOf(write)), this.log.untilAllReach(write)]);
    await within('a change of all replicas', CHANGE_LIMIT_MS, delivered);
    return this.log.lastDeliveryMs - sentMs;
  }

  close(): Promise<unknown> {
    return closeAll(this.replicas);
  }
}
