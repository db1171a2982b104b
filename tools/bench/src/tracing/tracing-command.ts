import { context, metrics, trace } from '@opentelemetry/api';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { BatchSpanProcessor, NodeTracerProvider, type SpanExporter } from '@opentelemetry/sdk-trace-node';
import { Command } from 'commander';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { instrument } from '../../../../apps/sdk/src/otel/index.js';
import { BuildUnderTest } from '../builds/build-under-test.js';
import { described, inTurns } from '../builds/measure-builds.js';
import { positiveInteger, positiveNumber } from '../option-parsers.js';
import { lockPair, loop } from '../workloads.js';

const WARM_UP_MS = 5_000;

type Options = {
  readonly before?: string;
  readonly storage: string;
  readonly inFlight: number;
  readonly seconds: number;
  readonly rounds: number;
};
type Subject = { readonly name: string; readonly turn: (durationMs: number) => Promise<number> };

export function tracingCommand(): Command {
  return new Command('tracing')
    .description('Lock pairs with no subscriber, and with OpenTelemetry sampling every span; about two minutes.')
    .option('--before <folder>', 'a built checkout to compare both with')
    .option('--storage <name>', 'of the nodes', 'postgres')
    .option('--in-flight <count>', 'pairs at a time', positiveInteger, 64)
    .option('--seconds <count>', 'of each turn', positiveNumber, 2)
    .option('--rounds <count>', 'turns of each side', positiveInteger, 10)
    .action(measureTracing);
}

async function measureTracing(options: Options): Promise<void> {
  const { before, storage, inFlight } = options;
  await using own = await BuildUnderTest.start({ name: 'no subscriber', folder: builtFile('..'), storage });
  await using old = before === undefined ? null : await BuildUnderTest.start({ name: before, folder: before, storage });
  const untraced = ({ name, client }: BuildUnderTest): Subject => ({
    name,
    turn: async (durationMs) => (await loop({ inFlight, durationMs }, lockPair(client))).perSecond,
  });
  console.log(
    `lock pairs per second, ${inFlight} in flight, median of ${options.rounds} turns of ${options.seconds} s`,
  );
  // First, while this process has never run the traced code.
  if (old !== null) await compare([untraced(old), untraced(own)], options);
  const traced: Subject = { name: 'every span sampled', turn: (ms) => whileTracing(() => untraced(own).turn(ms)) };
  await compare([untraced(old ?? own), traced], options);
}

async function compare(subjects: readonly Subject[], { rounds, seconds }: Options): Promise<void> {
  for (const { turn } of subjects) await turn(WARM_UP_MS);
  const rates = await inTurns(subjects, rounds, ({ turn }) => turn(seconds * 1_000));
  for (const [at, { name }] of subjects.entries()) console.log(`  ${described(rates, at)}  ${name}`);
  console.log();
}

class IdleReader extends MetricReader {
  protected async onShutdown(): Promise<void> {}
  protected async onForceFlush(): Promise<void> {}
}

/** Set up for each turn, because the context manager slows every promise of the process. Spans are batched, and then discarded. */
async function whileTracing(turn: () => Promise<number>): Promise<number> {
  let spanCount = 0;
  const exporter: SpanExporter = {
    export: (spans, done) => {
      spanCount += spans.length;
      done({ code: 0 });
    },
    shutdown: () => Promise.resolve(),
  };
  const provider = new NodeTracerProvider({ spanProcessors: [new BatchSpanProcessor(exporter)] });
  provider.register({ propagator: null });
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [new IdleReader()] }));
  const stop = instrument();
  const perSecond = await turn();
  stop();
  await provider.shutdown();
  for (const api of [context, trace, metrics]) api.disable();
  if (spanCount === 0) throw new Error('no span was exported');
  return perSecond;
}
