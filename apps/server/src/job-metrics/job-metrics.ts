import { Inject, Injectable } from '@nestjs/common';
import { AccessControl, ClusterNode, NodeStatus, type Loggers, type Principal } from '@latchkey/node-service';
import { LOGGERS } from '../logging/part-logger.js';
import { startStatusThread, type StatusThread } from './job-status-thread.js';
import { afterWholeTurn } from './turns.js';
import { hasJobKeys, rangesToRead } from './copy-records.js';
import { expose } from './exposition.js';
import { Readings } from './readings.js';
import { takeReading, type Reading } from './take-reading.js';

const THREAD_IDLE_MS = 150_000;

/** The state of cron jobs and partition groups, so that alerts work while their service is down. Only a request causes work. */
@Injectable()
export class JobMetrics {
  private readonly readings: Readings<Reading>;
  private thread: StatusThread | null = null;
  private idleTimer: NodeJS.Timeout | undefined;
  private isStopped = false;

  constructor(
    @Inject(ClusterNode) private readonly node: ClusterNode,
    @Inject(NodeStatus) private readonly status: NodeStatus,
    @Inject(AccessControl) private readonly access: AccessControl,
    @Inject(LOGGERS) loggers: Loggers,
  ) {
    const appliedIndex = (): number => node.state.reader.lastApplied;
    this.readings = new Readings({
      subject: 'the state of jobs and partitions',
      take: () => this.take(),
      appliedIndex,
      logger: loggers.part('node'),
    });
  }

  async read(): Promise<Reading | null> {
    return this.node.state.reader.lastApplied === 0 ? null : this.readings.current();
  }

  expose(reading: Reading | null, principal: Principal): Promise<readonly Buffer[]> {
    const { node, access } = this;
    const { may } = access.guard(principal, []);
    return expose(
      reading,
      // A node that is still replaying its log may not know yet that authentication is on.
      (subject) => node.hasCaughtUp && rangesToRead(subject).every((range) => may({ permission: 'read', range })),
    );
  }

  onApplicationShutdown(): void {
    this.isStopped = true;
    this.endThread();
  }

  private async take(): Promise<Reading> {
    const { reader } = this.node.state;
    if (!hasJobKeys(reader)) return { summaries: [], isComplete: true, revision: reader.revision };
    clearTimeout(this.idleTimer);
    await afterWholeTurn();
    try {
      const isOverQuota = this.status.status().quota.state === 'exceeded';
      const reading = await takeReading(reader, async (items) => (await this.started()).summarize(items), isOverQuota);
      this.idleTimer = setTimeout(() => this.endThread(), THREAD_IDLE_MS).unref();
      return reading;
    } catch (error) {
      this.endThread();
      throw error;
    }
  }

  private async started(): Promise<StatusThread> {
    if (this.isStopped) throw new Error('the node is stopping');
    return (this.thread ??= await startStatusThread());
  }

  private endThread(): void {
    clearTimeout(this.idleTimer);
    this.thread?.end();
    this.thread = null;
  }
}
