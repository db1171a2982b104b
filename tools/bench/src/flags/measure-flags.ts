import { connect } from '@latchkey/sdk';
import { FlagdCore } from '@openfeature/flagd-core';
import { DefaultLogger } from '@openfeature/server-sdk';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { LatchkeyProvider } from '../../../../apps/sdk/src/openfeature/index.js';
import { summarize } from '../statistics.js';

const TURNS = 101;
const CALLS_PER_TURN = 5_000;
const CONTEXT = { targetingKey: 'user-7', email: 'ada@example.org' };
const STATIC = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'off' };
const IS_STAFF = { ends_with: [{ var: 'email' }, '@example.com'] };
const FLAGS = {
  'no rule': STATIC,
  'one condition': { ...STATIC, targeting: { if: [IS_STAFF, 'on', 'off'] } },
  'condition and split': {
    ...STATIC,
    targeting: {
      if: [
        IS_STAFF,
        'on',
        {
          fractional: [
            ['on', 10],
            ['off', 90],
          ],
        },
      ],
    },
  },
};

/** Compares the OpenFeature provider with its evaluator alone. Both results are awaited, as OpenFeature does. */
export async function measureFlags(): Promise<void> {
  await using cluster = await UpCluster.start({ storage: 'embedded' });
  await using client = await connect({ endpoints: cluster.endpoints });
  for (const [key, flag] of Object.entries(FLAGS)) await client.config('flags').set(key, flag);
  const provider = new LatchkeyProvider(client, { namespace: 'flags' });
  await provider.initialize();
  const logger = new DefaultLogger();
  const alone = new FlagdCore(undefined, logger, { disableDynamicCodeGeneration: true });
  alone.setConfigurations(JSON.stringify({ flags: FLAGS }));

  for (const key of Object.keys(FLAGS)) {
    const [aloneUs, providerUs]: [number[], number[]] = [[], []];
    for (let turn = 0; turn < TURNS; turn += 1) {
      aloneUs.push(await timeUs(() => alone.resolveBooleanEvaluation(key, false, CONTEXT, logger)));
      providerUs.push(await timeUs(() => provider.resolveBooleanEvaluation(key, false, CONTEXT, logger)));
    }
    const [first, second] = [summarize(aloneUs).p50, summarize(providerUs).p50];
    console.log(
      `${key}: flagd-core ${first.toFixed(2)} µs, provider ${second.toFixed(2)} µs (× ${(second / first).toFixed(2)})`,
    );
  }
  await provider.onClose();
}

type Result = { readonly errorMessage?: string };

async function timeUs(evaluate: () => Result | Promise<Result>): Promise<number> {
  const startMs = performance.now();
  for (let call = 0; call < CALLS_PER_TURN; call += 1) {
    const { errorMessage } = await evaluate();
    if (errorMessage !== undefined) throw new Error(errorMessage);
  }
  return ((performance.now() - startMs) * 1_000) / CALLS_PER_TURN;
}
