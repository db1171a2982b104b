import { monitorEventLoopDelay, performance } from 'node:perf_hooks';
import type { RejoinReason } from '@latchkey/replica';
import { Counter, Gauge, Registry } from 'prom-client';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { addHealthGauges, type ObservedHealth } from './health-gauges.js';
import { afterWholeTurn, inLaterTurn } from '../../job-metrics/turns.js';

export type Observed = ObservedHealth & {
  readonly role: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly firstLogIndex: number;
  readonly lastLogIndex: number;
  readonly checkpointIndex: number;
  readonly checkpointLagBytes: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly historyMemoryBytes: number;
  readonly clusterVersion: number;
  readonly quota: { readonly quotaBytes: number; readonly dataBytes: number; readonly keyCount: number };
  readonly connectedPeers: number;
  readonly leases: number;
  readonly watches: number;
  readonly lockWaiters: number;
  readonly clientConnections: number;
  readonly clientUnsentBytes: number;
  readonly rejoining: RejoinReason | null;
  readonly verifiedPages: number;
  readonly verifiedPasses: number;
  readonly damagedPasses: number;
};

/**
 * How often the event loop's delay is sampled. A scraper comes every few seconds, so finer sampling would wake an idle
 * node for nothing.
 */
const EVENT_LOOP_SAMPLE_MS = 100;
const SCRAPE_COST_MS = 3;
const ROLES = ['leader', 'follower', 'candidate', 'learner'];
const REJOIN_REASONS = ['replaced', 'behind', 'corrupt', 'diverged'] as const satisfies readonly RejoinReason[];
const NANOSECONDS_PER_SECOND = 1e9;
/**
 * Converts a sample to the event loop's delay. A sample is the time since the previous one, so the sampling interval is
 * subtracted.
 */
const latenessSeconds = (nanoseconds: number): number =>
  Math.max(0, nanoseconds / NANOSECONDS_PER_SECOND - EVENT_LOOP_SAMPLE_MS / 1_000);

/** The node's Prometheus metrics: those that count events, and those that each scrape reads from the node. */
export class Metrics {
  private readonly eventLoopDelay = monitorEventLoopDelay({ resolution: EVENT_LOOP_SAMPLE_MS });

  constructor(
    private readonly counted: Registry,
    private readonly observe: () => Observed,
  ) {
    this.eventLoopDelay.enable();
  }

  stop(): void {
    this.eventLoopDelay.disable();
  }

  async scrape(): Promise<{ readonly contentType: string; readonly text: string }> {
    // In a node's first scrape, routing, collecting and formatting are each slow, because their code is still cold.
    await afterWholeTurn();
    const registry = Registry.merge([this.counted]);
    await inLaterTurn(() => this.addNode(registry));
    await inLaterTurn(() => this.addProcess(registry));
    await new Promise<void>((resolve) => eventLoopScheduler.admit(SCRAPE_COST_MS, resolve));
    return { contentType: registry.contentType, text: await registry.metrics() };
  }

  private addNode(registry: Registry): void {
    const seen = this.observe();
    addHealthGauges(registry, seen);
    const role = new Gauge({
      name: 'latchkey_role',
      help: 'Role of this node in its cluster; 1 for the present one',
      labelNames: ['role'],
      registers: [registry],
    });
    const rejoining = new Gauge({
      name: 'latchkey_rejoining',
      help: '1 while this node is rejoining as a learner after data loss, by reason',
      labelNames: ['reason'],
      registers: [registry],
    });
    for (const reason of REJOIN_REASONS) rejoining.set({ reason }, reason === seen.rejoining ? 1 : 0);
    for (const name of ROLES) role.set({ role: name }, name === seen.role ? 1 : 0);
    const gauges: readonly (readonly [name: string, help: string, value: number])[] = [
      ['latchkey_term', 'Current term', seen.term],
      ['latchkey_commit_index', 'Index of the last entry known to be committed', seen.commitIndex],
      ['latchkey_applied_index', 'Index of the last entry applied here', seen.appliedIndex],
      ['latchkey_log_first_index', 'Index of the first entry that the log still holds', seen.firstLogIndex],
      ['latchkey_log_last_index', 'Index of the last entry of the log', seen.lastLogIndex],
      [
        'latchkey_checkpoint_index',
        'Index up to which the latest checkpoint holds the state; 0 = none',
        seen.checkpointIndex,
      ],
      ['latchkey_checkpoint_lag_bytes', 'Size of the entries applied since the checkpoint', seen.checkpointLagBytes],
      ['latchkey_revision', 'Revision of the store', seen.revision],
      ['latchkey_compact_revision', 'Revision up to which history is compacted', seen.compactRevision],
      ['latchkey_history_memory_bytes', 'Values of old versions that are in memory', seen.historyMemoryBytes],
      ['latchkey_data_bytes', 'Size of the data that counts against the quota', seen.quota.dataBytes],
      ['latchkey_quota_bytes', 'Storage quota of the cluster; 0 = unlimited', seen.quota.quotaBytes],
      ['latchkey_keys', 'Current keys, including those of locks and configuration', seen.quota.keyCount],
      ['latchkey_cluster_version', 'Replicated cluster version', seen.clusterVersion],
      ['latchkey_connected_peers', 'Peers connected to this node', seen.connectedPeers],
      ['latchkey_leases', 'Leases alive', seen.leases],
      ['latchkey_watches', 'Watches of this node’s clients', seen.watches],
      ['latchkey_lock_waiters', 'Lock requests that wait here; a client sends one per plain lock', seen.lockWaiters],
      ['latchkey_client_connections', 'Connections of clients', seen.clientConnections],
      ['latchkey_client_unsent_bytes', 'Sent to clients and not read by them yet', seen.clientUnsentBytes],
    ];
    for (const [name, help, value] of gauges) new Gauge({ name, help, registers: [registry] }).set(value);
    const counters: readonly (readonly [name: string, help: string, value: number])[] = [
      ['latchkey_store_verified_pages_total', 'Database pages checked for corruption', seen.verifiedPages],
      ['latchkey_store_verify_passes_total', 'Completed scrubs that found no corruption', seen.verifiedPasses],
      ['latchkey_store_damage_found_total', 'Scrubs that found corruption', seen.damagedPasses],
    ];
    for (const [name, help, value] of counters) new Counter({ name, help, registers: [registry] }).inc(value);
  }

  private addProcess(registry: Registry): void {
    addProcessUsage(registry);
    const gauges: readonly (readonly [name: string, help: string, value: number])[] = [
      [
        'latchkey_event_loop_delay_p50_seconds',
        'Median event loop delay',
        latenessSeconds(this.eventLoopDelay.percentile(50)),
      ],
      [
        'latchkey_event_loop_delay_p99_seconds',
        '99th percentile of event loop delay',
        latenessSeconds(this.eventLoopDelay.percentile(99)),
      ],
      ['latchkey_event_loop_delay_max_seconds', 'Maximum event loop delay', latenessSeconds(this.eventLoopDelay.max)],
    ];
    for (const [name, help, value] of gauges) new Gauge({ name, help, registers: [registry] }).set(value);
  }
}

export function addProcessUsage(registry: Registry): void {
  const { rss, heapUsed } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  const cpuSeconds = (user + system) / 1e6;
  new Counter({
    name: 'process_cpu_seconds_total',
    help: 'Total user and system CPU time in seconds',
    registers: [registry],
  }).inc(cpuSeconds);
  const gauges: readonly (readonly [name: string, help: string, value: number])[] = [
    ['process_resident_memory_bytes', 'Resident memory', rss],
    ['process_heap_used_bytes', 'Heap in use', heapUsed],
    ['process_uptime_seconds', 'Process uptime', performance.now() / 1_000],
  ];
  for (const [name, help, value] of gauges) new Gauge({ name, help, registers: [registry] }).set(value);
}
