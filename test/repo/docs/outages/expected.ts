// What each example that holds something must do after an outage. holders.test.ts fails if one is missing.
import { expect } from 'vitest';
import {
  all,
  type Blocks,
  type Effect,
  follows,
  holdsLock,
  leads,
  notices,
  POLL,
  prints,
  responds,
  runsJob,
  runsPartitions,
  shows,
  stops,
} from './effects.js';

/** Examples that end what they hold within the block, with the code that does it. */
export const BRIEF: Readonly<Record<string, string>> = {
  'docs/guide/elections.md campaign': 'await leadership.resign();',
  'docs/guide/keys.md watch': 'break;',
  'docs/reference/configuration/live-values.md watch': 'break;',
  'docs/start/coming-from.md lease': 'await lease.revoke();',
  'docs/start/concepts.md lease': 'await lease.revoke();',
};

/** Examples that do no work under what they hold. */
export const IDLE: readonly string[] = [
  // Takes a lock only for `latchkey locks` to list after a failover, and needs its page's pair of processes.
  'docs/operate/one-postgres.md service',
  // Holds its lock for one call.
  'docs/guide/shutdown.md service',
  // An adapter without state: each call succeeds or throws.
  'examples/verrou',
];

const MAX = 'payments/limits/max';
const alone: Blocks = (_, own) => [{ ...own, terminal: 'example' }];
const script =
  (text: string): Blocks =>
  () => [{ language: 'sh', terminal: 'example', text }];
const nestProject = (folder: string): Blocks =>
  script(`cp -r node_modules/latchkey/examples/${folder}/{src,*.json} .\ntsc --noCheck\nexec node dist/main.js`);

const listsWorker: Effect = {
  works: ({ admin, since }) =>
    expect.poll(async () => (await admin.kv.get('workers/a'))?.modRevision ?? 0, POLL).toBeGreaterThan(since),
};

const listsAllWorkers: Effect = {
  works: async (scene) => {
    if (scene.since === 0) await prints(scene, /^\d+ workers/m);
    await scene.admin.kv.put('workers/b', `b-${scene.since}`);
    await prints(scene, `workers/b is at b-${scene.since}\n`);
  },
  // More than one response holds.
  missed: async (scene) => {
    const keys = Array.from({ length: 1_000 }, (_, index) => `workers/${index}`);
    await Promise.all(keys.map((key) => scene.admin.kv.put(key, 'x'.repeat(5_120))));
    return () => prints(scene, /^100[12] workers/m);
  },
};

const observesLeader = notices(async (scene) => {
  const election = scene.admin.election('scheduler');
  const value = `leader-${crypto.randomUUID()}`;
  const leadership = await election.campaign(value);
  return () => prints(scene, value).then(() => leadership.resign());
});

const servesLimit: Effect = {
  works: async (scene) => {
    const max = scene.since + 1;
    await scene.admin.config('payments').set('limits/max', max);
    await responds('curl -s http://127.0.0.1:$PORT/limits', new RegExp(`"max":${max}\\b`)).works(scene);
  },
};

const flag = (number: number): object => ({
  state: 'ENABLED',
  variants: { on: true, [`unused-${number}`]: false },
  defaultVariant: 'on',
});

export const EXPECTED: Readonly<Record<string, Effect>> = {
  'docs/guide/keys.md gateway': listsAllWorkers,
  'docs/guide/keys.md worker': listsWorker,
  'docs/guide/elections.md a': leads('scheduler'),
  'docs/guide/elections.md cli': leads('indexer'),
  'docs/guide/elections.md observe': {
    ...observesLeader,
    // As the comment in that line says.
    blocks: (_, own) => [
      { ...own, file: 'observe.ts', text: own.text.replace(/break;.*/, '') },
      { language: 'sh', terminal: 'example', text: 'exec node node_modules/launch.mjs observe.js' },
    ],
  },
  'docs/start/tutorial.md 3': all(
    leads('scheduler'),
    shows(/leading: true\n$/),
    follows('shop/limits/max', { shown: (max) => `max is ${max}, leading` }),
  ),
  'docs/guide/nest/leader.md a': leads('prices'),
  'docs/guide/nest/leader.md c': leads('reminders'),
  'docs/guide/nest/settings.md app': servesLimit,
  'docs/guide/nest/settings.md workers': follows('payments/workers/size', { shown: (size) => `running ${size} ` }),
  'docs/guide/nest/settings.md audit': follows('payments/limits/burst', {
    shown: (burst) => `limits/burst is now ${burst}`,
  }),
  'docs/guide/nest/setup.md app': responds('curl -s -X POST http://127.0.0.1:$PORT/reports', /rebuilt with token/),
  'docs/guide/shutdown.md worker': holdsLock('queue'),
  'docs/guide/shutdown.md server': responds(`curl -sw '%{http_code}' http://127.0.0.1:$PORT`, /200/),
  'docs/guide/other-languages.md watch': follows(MAX, { shown: (max) => `"value":${max}` }),
  'docs/guide/python.md service': follows('payments/limit', { shown: (limit) => ` ${limit}\n` }),
  'docs/reference/socket-io.md watch': {
    ...follows('payments/limit', { shown: (limit) => `limit ${limit}` }),
    blocks: (page) => {
      const samples = page.flatMap(({ language, text }) => (language === 'js' ? text : []));
      const report = `setInterval(() => console.log('limit', settings.get('limit')), 500);`;
      return [{ language: 'js', terminal: 'example', text: [...samples, report].join('\n') }];
    },
  },

  'README.md service': all(leads('scheduler'), follows(MAX, { shown: (max) => `the limit is now ${max}` })),
  'docs/guide/cron.md report': runsJob('report'),
  // Its first attempts fail, and a run on request is not retried.
  'docs/guide/cron.md retry': {
    works: ({ output }) => {
      const { length } = output();
      return expect.poll(() => output().slice(length), POLL).toContain('exported at attempt 3');
    },
  },
  'docs/guide/cron.md nest': runsJob('reminders'),
  'docs/guide/long-jobs.md replica': runsJob('invoices'),
  'docs/guide/long-jobs.md nest': { ...runsJob('statements'), blocks: alone },
  'docs/guide/partitions.md feeds': runsPartitions('feeds', 2),
  'docs/guide/partitions.md tenants': runsPartitions('tenants', 1),
  'docs/guide/partitions.md outbox': runsPartitions('outbox', 64),
  'docs/guide/partitions.md rooms': runsPartitions('rooms', 8),
  'docs/guide/partitions.md nest': runsPartitions('news', 2),

  'docs/guide/configuration/atomic-changes.md service': follows('payments/db/port', {
    shown: (port) => `port: ${port}`,
  }),
  'docs/guide/configuration/feature-flags.md service': follows('flags/new-checkout', { value: flag }),
  'docs/guide/configuration/git.md service': follows('orders/limits/max', { shown: (max) => `limit ${max}` }),
  'docs/guide/configuration/layers.md service': follows(MAX, { shown: (max) => `max: ${max}` }),
  'docs/guide/configuration/offline-start.md service': follows(MAX, { shown: (max) => `limit ${max}` }),
  'docs/guide/configuration/rollouts.md a': follows(MAX, { shown: (max) => `limit ${max}` }),
  'docs/guide/configuration/secrets.md service': follows('payments/db/port'),
  'docs/guide/configuration/settings.md service': follows(MAX, { shown: (max) => ` ${max}\n` }),
  'docs/guide/configuration/settings.md service 2': follows(MAX),
  'docs/guide/configuration/settings.md service 3': follows('payments/polling/intervalMs', {
    shown: (intervalMs) => `polling every ${intervalMs} ms`,
  }),
  'docs/guide/configuration/status.md service': follows(MAX),
  'docs/guide/configuration/validation.md service': follows(MAX),
  'docs/reference/configuration/plans.md service': follows('orders/limits/max'),

  'docs/recipes/kill-switch.md a': follows('shop/switches/checkout', { value: (number) => number % 2 === 0 }),
  'docs/recipes/nightly-job.md a': runsJob('billing'),
  'docs/recipes/outbox-relay.md a': runsPartitions('outbox', 8),
  'docs/recipes/pool-resize.md a': follows('shop/pool/size', { value: (number) => 1 + (number % 20) }),
  'docs/recipes/shared-rate-limit.md a': all(runsPartitions('rate-carrier', 60), follows('rates/carrier/perMinute')),
  'docs/recipes/tenant-workers.md a': runsPartitions('tenants', 2),

  'examples/commonjs-nest': {
    ...all(responds('curl -s -X POST http://127.0.0.1:$PORT/orders/42/charge', /fencingToken/), follows(MAX)),
    blocks: nestProject('commonjs-nest'),
  },
  'examples/nest-orders': {
    ...all(
      leads('shipping'),
      follows('orders/maxTotal', { shown: (total) => `{"maxTotal":${total}}` }),
      runsJob('orders-report'),
    ),
    blocks: nestProject('nest-orders'),
  },

  // Work under a lock cannot go on once another process may have had it. These must stop, and say so.
  'docs/guide/locks.md import': stops(holdsLock('import'), /stopped: SessionLostError/),
  'docs/guide/locks/holders.md worker': stops(holdsLock('orders/42'), /lost the lock: SessionLostError/),
  'docs/guide/locks/shell.md backup': stops(holdsLock('backup'), /lost the lock backup, stopped the command/),
  'examples/python': {
    ...stops(holdsLock('nightly-report'), /LockLost/),
    blocks: script(`latchkey config set reports/steps 1000
      exec python3 -B node_modules/latchkey/examples/python/example.py "$LATCHKEY_ENDPOINTS"`),
  },
  // Single commands, which end with an error.
  'docs/operate/troubleshooting/errors.md lease': { ...stops(shows(/lives for/), /lease not found/), blocks: alone },
  'docs/reference/http.md watch': { ...stops(shows(/watching from/), /curl: \(\d+\)/), blocks: alone },
};
