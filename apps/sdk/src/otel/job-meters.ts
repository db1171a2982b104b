import type { Counter, Histogram, MeterProvider, ObservableGauge, ObservableResult } from '@opentelemetry/api';
import { CRON_RUN, PARTITION_MEMBER, PARTITION_RUN } from '../diagnostics/channels.js';
import type { PartitionMemberEvent, PartitionState } from '../diagnostics/events.js';
import { VERSION } from '../version.js';
import { DURATION, SECOND_MS } from './meters.js';
import { metrics } from './peer.js';
import { SCOPE } from './spans.js';

const STATES: readonly PartitionState[] = ['waiting', 'delayed', 'running', 'failing', 'stopping', 'stuck'];

type Instruments = {
  readonly provider: MeterProvider;
  readonly partitions: ObservableGauge;
  readonly starts: Counter;
  readonly failures: Counter;
  readonly runs: Histogram;
  readonly lastSuccess: ObservableGauge;
};

/** Records the metrics of partitions and cron jobs until the returned function is called. */
export function followJobs(): () => void {
  // A group stays after its last member has left, because OpenTelemetry would go on exporting its last value.
  const groups = new Map<string, Set<PartitionMemberEvent>>();
  const successes = new Map<string, number>();
  const reportPartitions = (result: ObservableResult): void => {
    for (const [group, members] of groups)
      for (const state of STATES) {
        const count = [...members].reduce((sum, member) => sum + member.countOf(state), 0);
        result.observe(count, { 'latchkey.partition.group': group, 'latchkey.partition.state': state });
      }
  };
  const reportSuccesses = (result: ObservableResult): void => {
    for (const [name, atMs] of successes) result.observe(atMs / SECOND_MS, { 'latchkey.cron.name': name });
  };
  let instruments: Instruments | null = null;
  const stopReports = (): void => {
    instruments?.partitions.removeCallback(reportPartitions);
    instruments?.lastSuccess.removeCallback(reportSuccesses);
  };
  // The application may register its provider later.
  const current = (): Instruments => {
    const provider = metrics.getMeterProvider();
    if (instruments?.provider === provider) return instruments;
    stopReports();
    instruments = createInstruments(provider);
    instruments.partitions.addCallback(reportPartitions);
    instruments.lastSuccess.addCallback(reportSuccesses);
    return instruments;
  };
  const stops = [
    stopReports,
    PARTITION_MEMBER.follow((member) => {
      current();
      const members = groups.get(member.group) ?? new Set();
      groups.set(member.group, members.add(member));
      return () => members.delete(member);
    }),
    PARTITION_RUN.follow((run) => {
      const { starts, failures } = current();
      const attributes = { 'latchkey.partition.group': run.group };
      starts.add(1, attributes);
      return () => failures.add('error' in run ? 1 : 0, attributes);
    }),
    CRON_RUN.follow((run) => {
      const { runs } = current();
      const startMs = performance.now();
      return () => {
        const outcome = run.isInterrupted === true ? 'interrupted' : 'error' in run ? 'failed' : 'succeeded';
        runs.record((performance.now() - startMs) / SECOND_MS, {
          'latchkey.cron.name': run.name,
          'latchkey.cron.outcome': outcome,
        });
        if (outcome === 'succeeded') successes.set(run.name, Date.now());
      };
    }),
  ];
  return () => stops.forEach((stop) => stop());
}

function createInstruments(provider: MeterProvider): Instruments {
  const meter = provider.getMeter(SCOPE, VERSION);
  return {
    provider,
    partitions: meter.createObservableGauge('latchkey.partition.count', {
      unit: '{partition}',
      description: "This process's partitions, by state",
    }),
    starts: meter.createCounter('latchkey.partition.starts', { unit: '{call}', description: 'Calls of a handler' }),
    failures: meter.createCounter('latchkey.partition.failures', { unit: '{call}', description: 'Calls that threw' }),
    runs: meter.createHistogram('latchkey.cron.run.duration', { ...DURATION, description: 'Time that a run took' }),
    lastSuccess: meter.createObservableGauge('latchkey.cron.last_success', {
      unit: 's',
      description: 'When a run last succeeded in this process, in seconds since 1970',
    }),
  };
}
