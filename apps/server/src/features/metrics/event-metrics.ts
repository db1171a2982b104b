import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { ClusterNode, NodeEvents } from '@latchkey/node-service';

const MS_PER_SECOND = 1_000;
const PERSIST_BUCKETS_SECONDS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5];

/** Returns the metrics that count the node's events, from now on. */
export function countEvents(events: NodeEvents, state: ClusterNode['state']): Registry {
  const registry = new Registry();
  const registers = [registry];
  const counter = (name: string, help: string): Counter => new Counter({ name, help, registers });

  const commands = counter('latchkey_applied_commands_total', 'Commands applied by this process');
  state.onApply(({ outcomes }) => commands.inc(outcomes.length));

  const mismatches = counter(
    'latchkey_state_hash_mismatches_total',
    'Times that the state of another node was found to differ from the state of this one',
  );
  events.onStateDiffers(() => mismatches.inc());

  const entries = counter('latchkey_persisted_entries_total', 'Log entries made durable by this process');
  const bytes = counter('latchkey_persisted_bytes_total', 'Bytes of log entries made durable by this process');
  const persistSeconds = new Histogram({
    name: 'latchkey_persist_duration_seconds',
    help: 'Time to make a batch of log entries durable',
    buckets: PERSIST_BUCKETS_SECONDS,
    registers,
  });
  events.onPersisted(({ entryCount, byteCount, durationMs }) => {
    entries.inc(entryCount);
    bytes.inc(byteCount);
    persistSeconds.observe(durationMs / MS_PER_SECOND);
  });

  const checkpoints = counter('latchkey_checkpoints_total', 'Checkpoints of the applied state saved by this process');
  const totalSeconds = counter('latchkey_checkpoint_duration_seconds_total', 'Total time spent on checkpoints');
  const lastSeconds = new Gauge({
    name: 'latchkey_checkpoint_last_duration_seconds',
    help: 'Duration of the last checkpoint',
    registers,
  });
  events.onCheckpointed(({ durationMs }) => {
    checkpoints.inc();
    totalSeconds.inc(durationMs / MS_PER_SECOND);
    lastSeconds.set(durationMs / MS_PER_SECOND);
  });

  countSnapshotTransfers(events, registers);
  return registry;
}

function countSnapshotTransfers(events: NodeEvents, registers: Registry[]): void {
  const transfers = new Counter({
    name: 'latchkey_snapshot_transfers_total',
    help: 'Finished snapshot transfers',
    labelNames: ['direction', 'result'],
    registers,
  });
  const bytes = new Counter({
    name: 'latchkey_snapshot_transfer_bytes_total',
    help: 'Bytes of finished snapshot transfers',
    labelNames: ['direction'],
    registers,
  });
  const inFlight = new Gauge({
    name: 'latchkey_snapshot_transfers_under_way',
    help: 'Snapshot transfers in flight',
    labelNames: ['direction'],
    registers,
  });
  // Every series exists from the start, so that `increase()` sees its first event.
  for (const direction of ['in', 'out']) {
    for (const result of ['completed', 'failed']) transfers.inc({ direction, result }, 0);
    bytes.inc({ direction }, 0);
    inFlight.set({ direction }, 0);
  }
  const inFlightCounts = { in: 0, out: 0 };
  events.onSnapshotTransfer(({ direction, state, byteCount }) => {
    // A transfer that is refused before it begins also ends.
    inFlightCounts[direction] = Math.max(0, inFlightCounts[direction] + (state === 'begun' ? 1 : -1));
    inFlight.set({ direction }, inFlightCounts[direction]);
    if (state === 'begun') return;
    transfers.inc({ direction, result: state });
    bytes.inc({ direction }, byteCount);
  });
}
