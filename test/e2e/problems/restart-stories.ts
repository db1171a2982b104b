// Processes that end and come back, or do not, and work that is only long.
import type { Latchkey } from '@latchkey/sdk';
import type { Stage, Story } from './stories.js';

const nothing = (): void => undefined;

/** A supervised process that dies soon after `start` has resolved, until the fault is repaired. */
function crashLoop(
  { every, connect, kill, sleep, chance, isBroken }: Stage,
  start: (client: Latchkey) => Promise<unknown>,
): void {
  every(1_000, async () => {
    const replica = await connect();
    await start(replica);
    await sleep(chance(3_000));
    if (!isBroken()) await new Promise(nothing);
    kill(replica);
  });
}

/** Replaces six replicas one by one, and closes none of them. */
async function roughDeploy(
  { connect, kill, sleep }: Stage,
  start: (client: Latchkey) => Promise<unknown>,
): Promise<void> {
  const replicas: Latchkey[] = [];
  for (let count = 0; count < 12; count += 1) {
    const replica = await connect();
    start(replica).catch(nothing);
    for (const old of replicas.push(replica) > 6 ? replicas.splice(0, 1) : [])
      await sleep(15_000).then(() => kill(old));
  }
}

async function migrate({ isBroken, sleep }: Stage, progress: () => void): Promise<void> {
  for (; isBroken(); await sleep(40_000)) progress();
}

export const RESTART_STORIES: readonly Story[] = [
  {
    entry: 'election exiting',
    says: /leaders have all failed[^]*exited or lost its session/,
    isSlowToEnd: true,
    play: (stage) => [1, 2].map(() => crashLoop(stage, (replica) => replica.election('exiting').campaign(null))),
  },
  {
    entry: 'election late-throw',
    isSlowToEnd: true,
    play: ({ every, sleep, isBroken }, ...clients) => {
      const lead = async (): Promise<void> => {
        await sleep(22_000);
        if (!isBroken()) await new Promise(nothing);
        throw new Error('the pool is empty');
      };
      for (const client of clients) every(1_000, () => client.election('late-throw').run(null, lead));
    },
  },
  {
    entry: 'election rare-throw',
    play: ({ every, isBroken }, a) => {
      const lead = (): Promise<void> => (isBroken() ? Promise.reject(new Error('no table')) : new Promise(nothing));
      every(25_000, () => a.election('rare-throw').run(null, lead));
    },
  },
  {
    entry: 'election abandoned',
    says: /nobody has led or campaigned[^]*start a candidate/,
    play: async ({ sleep, hang }, a, b) => {
      await Promise.all([a, b].map((client) => client.election('abandoned').run(null, () => sleep(2_000))));
      await hang.then(() => a.election('abandoned').campaign(null));
    },
  },
  {
    entry: 'election retired',
    play: async ({ connect, kill, hang }, a) => {
      const replica = await connect();
      await replica.election('retired').campaign(null);
      kill(replica);
      await hang.then(() => a.election('retired').run(null, nothing));
    },
  },
  { entry: null, play: ({ sleep }, a) => a.election('errand').run(null, () => sleep(5_000)) },
  { entry: null, play: (stage) => roughDeploy(stage, (replica) => replica.election('deployed').campaign(null)) },
  {
    entry: 'setting fatal',
    says: /kept dying[^]*changed before that: pool\ncorrect .*\nlatchkey config list fatal$/,
    play: async (stage, a) => {
      await a.config('fatal').set('pool', 1);
      const old = await stage.connect();
      await old.config('fatal').live('');
      await stage.sleep(15_000).then(() => a.config('fatal').set('pool', 0, { force: true }));
      await old.close();
      crashLoop(stage, (replica) => replica.config('fatal').live(''));
      await stage.sleep(60_000).then(() => a.config('fatal').set('note', 1, { force: true }));
      await stage.hang.then(() => a.config('fatal').set('pool', 1, { force: true }));
    },
  },
  {
    entry: null,
    play: async (stage, a) => {
      for (const pool of [1, 2]) await a.config('deployed').set('pool', pool);
      await roughDeploy(stage, (replica) => replica.config('deployed').live(''));
    },
  },
  {
    entry: null,
    play: (stage, ...clients) =>
      clients.map((client) => client.runOnce('long', ({ progress }) => migrate(stage, progress))),
  },
  {
    entry: null,
    play: async (stage, a) => {
      for (const pool of [1, 2]) await a.config('report').set('pool', pool);
      crashLoop(stage, (script) => script.config('report').live(''));
    },
  },
  {
    entry: 'once killed',
    says: /holders have all exited[^]*locks once\/killed --history$/,
    play: (stage) =>
      crashLoop(stage, (replica) => {
        const work = (end: () => void) => (): Promise<void> => (
          end(),
          stage.isBroken() ? new Promise(nothing) : Promise.resolve()
        );
        return new Promise<void>((end) => void replica.runOnce('killed', work(end)).catch(nothing));
      }),
  },
  {
    entry: 'lock poison',
    isSlowToEnd: true,
    play: (stage) => crashLoop(stage, (replica) => replica.lock('poison').acquire()),
  },
  { entry: null, play: ({ every }, a) => every(8_000, () => a.timedLock('cool-down', { ttlMs: 5_000 }).acquire()) },
  {
    entry: 'once halted',
    says: /shows no progress[^]*unlock once\/halted/,
    play: ({ hang }, a) => a.runOnce('halted', ({ progress }) => Promise.resolve(progress()).then(() => hang)),
  },
  {
    entry: 'once warm',
    play: async ({ hang, sleep }, a) => {
      await a.runOnce('warm', nothing, { forMs: 1 });
      await sleep(1_000).then(() => a.runOnce('warm', () => hang, { forMs: 1 }));
    },
  },
];
