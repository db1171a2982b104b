// Holds the lock `report` inside a span until its stdin ends, and then prints its spans as JSON.
import { once } from 'node:events';
import { context, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';

const [sdkFolder, endpoint] = process.argv.slice(2);
const { connect } = await import(`${sdkFolder}index.js`);
const { instrument } = await import(`${sdkFolder}otel/index.js`);
const exporter = new InMemorySpanExporter();
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
instrument();

const latchkey = await connect({ endpoints: [endpoint], clientName: 'reports' });
await trace.getTracer('test').startActiveSpan('request', async (request) => {
  const work = async () => {
    console.log('holding');
    await once(process.stdin.resume(), 'end');
  };
  await latchkey.lock('report').run(work, { owner: { job: 7 } });
  request.end();
});
await latchkey.close();
const spans = exporter.getFinishedSpans().map((span) => [span.name, { ...span.spanContext(), ...span.attributes }]);
console.log(JSON.stringify(Object.fromEntries(spans)));
