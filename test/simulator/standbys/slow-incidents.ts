import type { Incident, Scene } from './incidents.js';

/** Up to a quarter of the default TTL, as docs/operate/requirements.md promises. */
const DELAYS_MS = [300, 1_200, 2_200, 2_490];
/** Each is within the limit of one step, and a whole connection takes several times as long. */
const LOGIN_STEPS_MS = [1_000, 5_000, 9_000];
const TAKEOVER_MS = 180_000;

/** The last fifty of each thousand seeds have these incidents. */
export const hasSlowDatabase = (seed: number): boolean => seed % 1_000 >= 950;

const delay = (minShare: number): Incident => ({
  takeovers: 'none',
  mayFailClients: 'calls',
  needsNoStandby: true,
  run: async ({ context: { database, world, random }, platform, durationMs, demand }) => {
    const maxMs = random.pick(DELAYS_MS);
    const { leaseTtlMs } = world.plan;
    database.slowness = { untilMs: world.nowMs + durationMs + 2 * leaseTtlMs, minMs: minShare * maxMs, maxMs };
    const commitIndex = (): number => platform.active?.node?.replica.status().commitIndex ?? 0;
    await world.sleep(durationMs);
    const before = commitIndex();
    await world.sleep(leaseTtlMs);
    const isUnready = (): boolean => minShare === 1 && platform.active?.node?.service.node.isReady !== true;
    demand(!(await platform.within(leaseTtlMs, isUnready)), `readiness flaps at a steady delay of ${maxMs} ms`);
    demand(commitIndex() > before, `nothing is committed at a delay of ${maxMs} ms`);
  },
});

/** Locks may end, but the takeover must finish while the database is still slow. */
const endWhile = (slowDown: (scene: Scene) => unknown, how: 'crash' | 'power cut' | 'stop' = 'crash'): Incident => ({
  takeovers: 'one',
  mayFailClients: true,
  run: async (scene) => {
    const { context, platform, durationMs, demand } = scene;
    slowDown(scene);
    await context.world.sleep(durationMs);
    if (how === 'stop') await platform.active?.stop();
    else platform.active?.kill(how === 'crash');
    demand(await platform.within(TAKEOVER_MS, () => platform.active?.serves === true), 'the takeover does not finish');
    context.database.loginStepMs = 0;
    context.database.slowness.untilMs = 0;
    // Calls and logins that have begun are still slow.
    await context.world.sleep(context.world.plan.leaseTtlMs);
  },
});

function delayForGood({ context: { database, random } }: Scene): void {
  const maxMs = random.pick(DELAYS_MS);
  database.slowness = { untilMs: Infinity, minMs: maxMs, maxMs };
}

export const SLOW_DATABASE: Readonly<Record<string, Incident>> = {
  'steady delay': delay(1),
  'varying delay': delay(0),
  'crash during a delay': endWhile(delayForGood),
  'stop during a delay': endWhile(delayForGood, 'stop'),
  'power cut during a varying delay': endWhile(
    ({ context }) => (context.database.slowness = { untilMs: Infinity, minMs: 0, maxMs: Math.max(...DELAYS_MS) }),
    'power cut',
  ),
  'crash with slow logins': endWhile(
    ({ context }) => (context.database.loginStepMs = context.random.pick(LOGIN_STEPS_MS)),
  ),
};
