import type { Allowance } from '../invariants/takeover-laws.js';
import type { Platform } from './platform.js';
import type { StandbyHost } from './standby-host.js';
import type { StandbyWorld } from './standby-world.js';

/** The figures of docs/reference/standbys.md. They are not imported, because the election is under test. */
const QUICK_MS = 1_000;
const POOLED_STOP_MS = 1_500;
const POOLED_CRASH_MS = 4_000;
const AFTER_SILENCE_MS = 5_000;
const MAX_STATEMENT_MS = [100, 700, 1_500, 3_000];

export type Scene = {
  readonly context: StandbyWorld;
  readonly platform: Platform;
  readonly victim: StandbyHost;
  readonly durationMs: number;
  /** Reports a broken law, unless incidents overlap. */
  readonly demand: (isKept: boolean, otherwise: string, law?: 'harmlessTakeover') => void;
};

export type Incident = {
  /** What it may cause by itself. `ifActive` is one takeover if the victim has the claim; `each` is one for each process. */
  readonly takeovers: 'none' | 'ifActive' | 'one' | 'each' | number;
  readonly mayFailClients: Allowance['mayFailClients'];
  /** Whether a process without a standby survives it too. */
  readonly needsNoStandby?: boolean;
  readonly run: (scene: Scene) => Promise<unknown>;
};

/** A fault of one process. Within `limitMs`, some process serves that can reach the database. */
const failure = (directMs: number, strike: (scene: Scene) => unknown, pooledMs = directMs): Incident => ({
  takeovers: 'ifActive',
  mayFailClients: false,
  run: async (scene) => {
    const { context, platform, demand } = scene;
    const limitMs = platform.living.some(({ roster }) => roster.isPooled) ? pooledMs : directMs;
    const ended = strike(scene);
    const isServed = (): boolean =>
      platform.active?.serves === true && platform.active.roster.cutUntilMs <= context.world.nowMs;
    await context.world.sleep(1);
    demand(await platform.within(limitMs, isServed), `no process serves after ${limitMs} ms`);
    await ended;
  },
});

/** A fault that no takeover could cure. */
const outage = (strike: (context: StandbyWorld, durationMs: number) => unknown): Incident => ({
  takeovers: 'none',
  mayFailClients: true,
  needsNoStandby: true,
  run: ({ context, durationMs }) => {
    strike(context, durationMs);
    return context.world.sleep(durationMs);
  },
});

const deploy = (order: 'start first' | 'stop first'): Incident => ({
  takeovers: 'each',
  mayFailClients: false,
  needsNoStandby: order === 'start first',
  run: async ({ platform, demand }) => demand(await platform.deploy(order), 'the deploy does not finish'),
});

export const INCIDENTS: Readonly<Record<string, Incident>> = {
  'deploy that starts first': deploy('start first'),
  'deploy that stops first': deploy('stop first'),
  stop: failure(QUICK_MS, ({ platform, victim }) => platform.stop(victim), POOLED_STOP_MS),
  crash: failure(QUICK_MS, ({ victim }) => victim.kill(true), POOLED_CRASH_MS),
  'lost machine': failure(AFTER_SILENCE_MS, ({ victim }) => victim.kill(false)),
  freeze: failure(AFTER_SILENCE_MS, ({ victim, durationMs }) => victim.freeze(durationMs)),
  suspension: failure(AFTER_SILENCE_MS, ({ victim, durationMs }) => victim.freeze(durationMs, true)),
  'cut from the database': failure(AFTER_SILENCE_MS, async ({ context, victim, durationMs, demand }) => {
    victim.cutFromDatabase(durationMs);
    await context.world.sleep(durationMs);
    demand(durationMs < AFTER_SILENCE_MS || victim.front.mode !== 'serve', `${victim.name} keeps its clients`);
  }),
  'database restart': outage(({ database }, durationMs) => database.restart(durationMs)),
  'database stall': outage(({ database }, durationMs) => database.stall(durationMs)),
  'disk stall': outage(
    ({ database, world }, durationMs) => (database.disk.health.stalledUntilMs = world.nowMs + durationMs),
  ),
  'slow database': outage(({ database, world, random }, durationMs) => {
    database.slowness = { untilMs: world.nowMs + durationMs, maxMs: random.pick(MAX_STATEMENT_MS) };
  }),
  'cut between processes': outage((context, durationMs) => {
    context.apartUntilMs = Math.max(context.apartUntilMs, context.world.nowMs + durationMs);
  }),
  'long load': {
    takeovers: 'one',
    mayFailClients: true,
    run: async ({ context, platform, durationMs }) => {
      context.loadMs = 2 * durationMs;
      platform.active?.kill(true);
      await context.world.sleep(context.loadMs);
      context.loadMs = 0;
    },
  },
  'needless takeover': {
    takeovers: 'one',
    mayFailClients: false,
    run: misleadStandby,
  },
};

/** A takeover whose load outlasts the TTL. Calls may time out, but no session ends. */
const slowTakeover = (takeovers: number, strike: (scene: Scene) => unknown): Incident => ({
  takeovers,
  mayFailClients: 'calls',
  run: async (scene) => {
    const { context, durationMs } = scene;
    const restoreMs = (context.restoreMs = context.world.plan.leaseTtlMs + durationMs);
    await strike(scene);
    await context.world.sleep(AFTER_SILENCE_MS);
    context.restoreMs = 0;
    await context.world.sleep(restoreMs);
  },
});

export const LARGE_STORE: Readonly<Record<string, Incident>> = {
  'crash with a large store': slowTakeover(1, ({ platform }) => platform.active?.kill(true)),
  'stop with a large store': slowTakeover(1, ({ platform }) => platform.active && platform.stop(platform.active)),
  'takeover during a load': slowTakeover(2, async (scene) => {
    await misleadStandby(scene);
    await scene.context.world.sleep(scene.durationMs);
    await misleadStandby(scene);
  }),
};

function misleadStandby({ context, platform }: Scene): Promise<void> {
  const [standby] = context.random.shuffled(platform.living.filter(({ hasClaim }) => !hasClaim));
  if (standby !== undefined) standby.roster.isMisled = true;
  return context.world.sleep(QUICK_MS);
}
