import type {
  Attributes,
  Counter,
  Histogram,
  MeterProvider,
  MetricOptions,
  ObservableGauge,
  ObservableResult,
} from '@opentelemetry/api';
import type { ConfigLiveEvent } from '../diagnostics/events.js';
import { VERSION } from '../version.js';
import { metrics } from './peer.js';
import { SCOPE } from './spans.js';

export const SECOND_MS = 1_000;
/** Histogram buckets in seconds, from an uncontended lock on one network to a long job. */
const BOUNDARIES = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1_800];
export const DURATION: MetricOptions = { unit: 's', advice: { explicitBucketBoundaries: BOUNDARIES } };

type Instruments = {
  readonly provider: MeterProvider;
  readonly waits: Histogram;
  readonly holds: Histogram;
  readonly losses: Counter;
  readonly staleness: ObservableGauge;
};

/** The metrics have no lock name, because names such as `orders/42` are unbounded. */
export class Meters {
  readonly #lives = new Set<ConfigLiveEvent>();
  /** The attributes of the live objects that were stale in the last report. */
  readonly #stale: Attributes[] = [];
  #instruments: Instruments | null = null;
  #isClosed = false;

  waited(durationMs: number, mode: string, outcome: string): void {
    const attributes = { 'latchkey.lock.mode': mode, 'latchkey.lock.outcome': outcome };
    this.#current().waits.record(durationMs / SECOND_MS, attributes);
  }

  held(durationMs: number, mode: string, outcome: string): void {
    const attributes = { 'latchkey.lock.mode': mode, 'latchkey.lock.outcome': outcome };
    this.#current().holds.record(durationMs / SECOND_MS, attributes);
  }

  lost(mode: string, errorType: string): void {
    this.#current().losses.add(1, { 'latchkey.lock.mode': mode, 'error.type': errorType });
  }

  /** Reports the staleness of a live setting until the returned function is called. */
  observe(live: ConfigLiveEvent): () => void {
    this.#current();
    this.#lives.add(live);
    return () => void this.#lives.delete(live);
  }

  close(): void {
    this.#isClosed = true;
    this.#instruments?.staleness.removeCallback(this.#report);
  }

  /**
   * The instruments of the current meter provider. Unlike a tracer, a meter that was obtained before the application
   * registered its provider would never record anything.
   */
  #current(): Instruments {
    const provider = metrics.getMeterProvider();
    if (this.#instruments?.provider === provider) return this.#instruments;
    this.#instruments?.staleness.removeCallback(this.#report);
    this.#instruments = createInstruments(provider);
    if (!this.#isClosed) this.#instruments.staleness.addCallback(this.#report);
    return this.#instruments;
  }

  readonly #report = (result: ObservableResult): void => {
    // OpenTelemetry goes on exporting the last value of an object that has been closed.
    for (const attributes of this.#stale.splice(0)) result.observe(0, attributes);
    // The last value for the same attributes counts, so of two readers of one path the staler one comes last.
    const readings = [...this.#lives].map((live) => ({ live, staleMs: live.staleMs() }));
    for (const { live, staleMs } of readings.sort((one, other) => one.staleMs - other.staleMs)) {
      const attributes = { 'latchkey.config.namespace': live.namespaces.join(), 'latchkey.config.path': live.path };
      result.observe(staleMs / SECOND_MS, attributes);
      if (staleMs > 0) this.#stale.push(attributes);
    }
  };
}

function createInstruments(provider: MeterProvider): Instruments {
  const meter = provider.getMeter(SCOPE, VERSION);
  return {
    provider,
    waits: meter.createHistogram('latchkey.lock.wait.duration', { ...DURATION, description: 'Time to acquire a lock' }),
    holds: meter.createHistogram('latchkey.lock.hold.duration', {
      ...DURATION,
      description: 'Time that a lock was held',
    }),
    losses: meter.createCounter('latchkey.lock.lost', {
      unit: '{lock}',
      description: 'Locks lost while they were held',
    }),
    staleness: meter.createObservableGauge('latchkey.config.staleness', {
      unit: 's',
      description: 'Time since a live setting stopped following the cluster; 0 while it follows',
    }),
  };
}
