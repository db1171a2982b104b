// What applications do, with the entry that each must cause. Those without one look like an incident, but are healthy.
import { STALLED_LABEL } from '@latchkey/contracts';
import type { Latchkey } from '@latchkey/sdk';
import * as z from 'zod';

export type Stage = {
  readonly chance: (below: number) => number;
  readonly sleep: (ms: number) => Promise<void>;
  readonly connect: () => Promise<Latchkey>;
  readonly kill: (client: Latchkey) => void;
  /** Resolves when the fault is repaired. */
  readonly hang: Promise<void>;
  readonly isBroken: () => boolean;
  /** Calls again and again, with a pause, whatever the result. */
  readonly every: (pauseMs: number, call: () => Promise<unknown>) => void;
  readonly label: (client: Latchkey, labels: Record<string, string>) => Promise<unknown>;
  readonly wallTimeMs: () => number;
};
export type Story = {
  readonly entry: string | null;
  /** It goes only when a successor has outlived those that failed. */
  readonly isSlowToEnd?: true;
  /** Matches its cause, details, remedy and command, each on a line. */
  readonly says?: RegExp;
  readonly play: (stage: Stage, a: Latchkey, b: Latchkey) => unknown;
};

const nothing = (): void => undefined;

const refusedOn =
  (name: string, isLocal: boolean): Story['play'] =>
  ({ every, hang, chance }, a, b) => {
    void a.lock(name).run(() => hang);
    every(500 + chance(5_000), () => (isLocal ? a : b).lock(name).run(nothing, { waitMs: 0 }));
  };

const triedOn =
  (name: string, isLocal: boolean, usualCount: number): Story['play'] =>
  async ({ every, hang, chance }, a, b) => {
    for (let count = 0; count < usualCount; count += 1) await a.lock(name).run(nothing);
    void a.lock(name).run(() => hang);
    every(500 + chance(5_000), async () => (await (isLocal ? a : b).lock(name).tryAcquire())?.release());
  };

const leadersOf =
  (name: string, work: (stage: Stage, signal: AbortSignal) => Promise<unknown>): Story['play'] =>
  (stage, ...clients) => {
    for (const client of clients)
      void client.election(name).run(
        null,
        async ({ signal, progress }) => {
          for (; !signal.aborted; await stage.sleep(1_000)) await work(stage, signal).then(progress);
        },
        { progressTimeoutMs: 5_000 + stage.chance(5_000) },
      );
  };

const hangUntilAborted = ({ hang }: Stage, signal: AbortSignal): Promise<unknown> =>
  Promise.race([hang, new Promise((resolve) => signal.addEventListener('abort', resolve))]);

const throwing =
  ({ isBroken }: Stage) =>
  (): void => {
    if (isBroken()) throw new Error('the table is missing');
  };

const validate = z.object({ limit: z.number().min(0, 'must not be negative') });

export const STORIES: readonly Story[] = [
  { entry: 'lock refused', says: /unlock refused --fencing-token/, play: refusedOn('refused', false) },
  { entry: 'lock refused/own', play: refusedOn('refused/own', true) },
  { entry: 'lock unusual', says: /earlier holds took less than 1 s/, play: triedOn('unusual', false, 3) },
  { entry: 'lock unusual/own', play: triedOn('unusual/own', true, 3) },
  { entry: null, play: triedOn('reindex', false, 0) },
  {
    entry: 'lock pair/2',
    play: ({ every, hang }, a, b) => {
      void a.lock('pair/2').run(() => hang);
      every(3_000, () => b.lockAll(['pair/1', 'pair/2']).run(nothing, { waitMs: 0 }));
    },
  },
  {
    entry: 'lock rare',
    play: async ({ every, hang, sleep }, a, b) => {
      void a.lock('rare').run(() => hang);
      await sleep(40_000);
      every(270_000, () => b.lock('rare').run(nothing, { waitMs: 30_000 }));
    },
  },
  {
    entry: null,
    play: ({ hang, sleep }, a, b) => {
      void a.lock('export').run(() => sleep(20_000));
      void b
        .lock('export')
        .run(nothing, { waitMs: 5_000 })
        .catch(() => a.lock('export').run(() => hang));
    },
  },
  {
    entry: 'lock prices',
    says: /a reader has kept writers out/,
    play: ({ every, hang }, a, b) => {
      void a
        .rwLock('prices')
        .read()
        .run(() => hang);
      every(2_000, () => b.rwLock('prices').read().run(nothing));
      every(9_000, () => b.rwLock('prices').write().run(nothing, { waitMs: 1_000 }));
    },
  },
  {
    entry: 'lock overrun',
    says: /holders have all reached maxHoldMs[^]*locks overrun --history/,
    play: ({ every, hang, chance }, ...clients) => {
      const maxHoldMs = 1_000 + chance(20_000);
      for (const client of clients) every(chance(5_000), () => client.lock('overrun').run(() => hang, { maxHoldMs }));
    },
  },
  {
    entry: null,
    play: ({ every, sleep }, a) => {
      let count = 0;
      every(2_000, () => a.lock('slow').run(() => sleep(++count % 3 === 0 ? 10 : 5_000), { maxHoldMs: 1_000 }));
    },
  },
  {
    entry: 'lock convoy',
    says: /changes hands, but .* has failed to get it in every call[^]*locks convoy --history$/,
    play: async ({ every, sleep, connect, isBroken }, a, b) => {
      for (const client of [a, await connect()])
        every(1_000, () => client.lock('convoy').run(() => sleep(isBroken() ? 20_000 : 1)));
      every(3_000, () => b.lock('convoy').run(nothing, { waitMs: 500 }));
    },
  },
  {
    entry: 'lock pdf',
    says: /PERMITS_MISMATCH[^]*asks for 5 permits/,
    isSlowToEnd: true,
    play: async ({ every, hang }, a, b) => {
      void a.semaphore('pdf', { permits: 3 }).run(() => hang);
      every(3_000, () => b.semaphore('pdf', { permits: 5 }).run(nothing));
    },
  },
  {
    entry: null,
    play: ({ every, sleep }, a, b) => {
      void a.semaphore('resized', { permits: 3 }).run(() => sleep(40_000));
      every(3_000, () => b.semaphore('resized', { permits: 5 }).run(nothing));
    },
  },
  {
    entry: 'once migrate',
    says: /unlock once\/migrate --fencing-token/,
    play: ({ hang }, ...clients) => clients.map((client) => client.runOnce('migrate', () => hang)),
  },
  { entry: 'once own', play: ({ hang }, a) => [a, a].map((client) => client.runOnce('own', () => hang)) },
  { entry: null, play: ({ hang }, a) => a.runOnce('backfill', () => hang) },
  {
    entry: 'election outbox',
    says: /nobody leads.*\n.* cannot campaign.*\n.* cannot campaign.*\nrestart /,
    play: leadersOf('outbox', ({ hang }) => hang),
  },
  {
    entry: 'election relay',
    says: /leaders have all failed[^]*no progress/,
    play: leadersOf('relay', hangUntilAborted),
  },
  {
    entry: 'election throwing',
    says: /leaders have all failed[^]*threw an error/,
    play: (stage, ...clients) => {
      for (const client of clients) stage.every(8_000, () => client.election('throwing').run(null, throwing(stage)));
    },
  },
  {
    entry: 'once throwing',
    says: /runs have all thrown[^]*locks once\/throwing --history/,
    play: (stage, a) => stage.every(20_000, () => a.runOnce('throwing', throwing(stage))),
  },
  {
    entry: 'setting unset',
    says: /failed to start[^]*\nbilling@host\[1\]: [^]*config list unset$/,
    play: async ({ every, hang, connect, label }, a) => {
      await a.config('unset').set('note', 1);
      every(100_000, async () => {
        await using replica = await connect();
        await replica.lock('unset').run(() => label(replica, {}));
        await replica.config('unset').live('', { validate });
      });
      await hang.then(() => a.config('unset').set('limit', 1));
    },
  },
  { entry: null, play: leadersOf('steady', ({ sleep }) => sleep(3_000)) },
  {
    entry: 'election blocked',
    says: /has been blocked[^]*unlock blocked --election --fencing-token/,
    play: async ({ hang, connect, label, wallTimeMs }, _a, b) => {
      const leader = await connect();
      await leader.election('blocked').campaign(null);
      void b.election('blocked').campaign(null);
      await label(leader, { [STALLED_LABEL]: new Date(wallTimeMs()).toISOString() });
      await hang.then(() => label(leader, {}));
    },
  },
  {
    entry: 'setting crashing',
    says: /failed to start[^]*must not be negative[^]*config undo crashing --revision/,
    play: async ({ every, hang, connect }, a) => {
      for (const limit of [1, -1]) await a.config('crashing').set('limit', limit);
      await a.config('crashing').set('note', 1);
      every(100_000, async () => {
        await using replica = await connect();
        await replica.config('crashing').live('', { validate });
      });
      await hang.then(() => a.config('crashing').set('limit', 1));
    },
  },
  {
    entry: null,
    play: async (_stage, a) => {
      await a.config('retried').set('limit', 1);
      const apply = (): Promise<void> => Promise.reject(new Error('the database is starting'));
      await a
        .config('retried')
        .live('', { apply })
        .catch(() => a.config('retried').live(''));
      await a.config('script').set('limit', -1);
      await a.config('script').live('', { validate, report: false }).catch(nothing);
    },
  },
  {
    entry: 'setting local',
    says: /^1 instance rejects the stored settings, but 1 accepts them[^]*config status local$/,
    play: async ({ isBroken, hang }, a, b) => {
      await a.config('local').set('limit', 1);
      const apply = ({ limit }: { limit: number }): void => {
        if (limit === 2 && isBroken()) throw new Error('the disk is full');
      };
      (await a.config('local').live('', { apply })).on('error', nothing);
      await b.config('local').live('');
      await a.config('local').set('limit', 2);
      await hang.then(() => a.config('local').set('limit', 3));
    },
  },
];
