import { context, metrics, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { MeterProvider, MetricReader, type DataPoint } from '@opentelemetry/sdk-metrics';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider, type ReadableSpan } from '@opentelemetry/sdk-trace';
import { onTestFinished } from 'vitest';
import { instrument } from '../../apps/sdk/src/otel/index.js';

class Reader extends MetricReader {
  protected async onShutdown(): Promise<void> {}
  protected async onForceFlush(): Promise<void> {}
}

export type Telemetry = {
  readonly stop: () => void;
  /** The finished spans of this name, in the order in which they ended. */
  readonly spans: (name: string) => ReadableSpan[];
  readonly points: (metric: string) => Promise<readonly DataPoint<unknown>[]>;
};

/** Instruments the SDK with the real OpenTelemetry SDK, until the test ends. */
export function recordTelemetry(): Telemetry {
  // Before the providers, which is the harder order.
  const stop = instrument();
  const [exporter, reader] = [new InMemorySpanExporter(), new Reader()];
  context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  onTestFinished(() => {
    stop();
    for (const api of [context, metrics, trace]) api.disable();
  });
  return {
    stop,
    spans: (name) => exporter.getFinishedSpans().filter((span) => span.name === name),
    points: async (metric) => {
      const { scopeMetrics } = (await reader.collect()).resourceMetrics;
      return (
        scopeMetrics.flatMap((scope) => scope.metrics).find(({ descriptor }) => descriptor.name === metric)
          ?.dataPoints ?? []
      );
    },
  };
}
