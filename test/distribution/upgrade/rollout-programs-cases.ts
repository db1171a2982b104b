// Programs with hooks and roll-outs. The expected results are those of each program's release, as `test:release` checks.
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { BehaviorSubject, interval, NEVER, of, Subject, throwError } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type * as currentSdk from '@latchkey/sdk';
import { runCli } from '../../support/cli.js';
import { Program } from '../../support/launcher/program.js';
import { ServerCluster } from '../../support/server-cluster.js';
import type { Build } from './program-builds.js';
import { RELEASE_0_3 } from './released-build.js';

type Hooks = { apply?(value: { max: number }): unknown; health?(): unknown; hookTimeoutMs?: number };

const CHANGE = [{ key: 'limits/max', value: 2 }];
const SCRIPT = `
  const [sdk, endpoint, namespace] = process.argv.slice(1);
  const client = await (await import(sdk)).connect({ endpoints: [endpoint], sessionTtlMs: 3000 });
  await client.config(namespace).live('limits');
  process.exit(0);`;

const HEALTHY: readonly unknown[] = [
  ...['PONG', 'OK', 'healthy', 1, 200, Buffer.from('PONG'), [], ['PONG', [{ '?column?': 1 }]]],
  ...[[{ id: 1, status: 'shipped', paid: false, note: null }], { rows: [{ one: 1 }], rowAsArray: false }, { count: 0 }],
  ...[{ status: 200, data: 'hello', config: { decompress: false } }, { statusCode: 204 }, { ok: 1 }],
  ...[{ status: 'UP' }, { status: 'pass' }, { healthy: true }, { db: true }, [{ status: 'fulfilled', value: 'PONG' }]],
  ...[
    [{ pg_is_in_recovery: false }],
    [{ id: 1, colour: 'red', error: 'declined', ready: null }],
    { id: 1, deleted: false },
  ],
  ...[{ rows: [{ status: 'failed', total: 350 }] }, { rows: [{ locked: false }] }, [{ status: 'shipped', count: 3 }]],
];
const UNHEALTHY: readonly unknown[] = [
  ...['DOWN', 'pool exhausted', 0, 503, new Error('full'), ['PONG', false], of(false), { error: 'full' }],
  ...[{ status: 503 }, { statusCode: 500 }, { status: 200, data: { status: 'DOWN' } }, { status: 'draining' }],
  ...[{ ok: 0 }, { healthy: false }, { isHealthy: false }, { db: true, cache: false }, { db: 'down' }],
  ...[
    { checks: [{ healthy: false }] },
    { rows: [{ ok: false }] },
    [{ status: 'rejected' }],
    [{ status: 'fulfilled', value: false }],
  ],
  ...[
    [{ db: { status: 'up' } }, { cache: { status: 'cold' } }],
    [{ name: 'db', status: 'lagging' }],
    [{ id: 1, status: 'down' }],
  ],
  ...[
    [
      { status: 'ok', ms: 1 },
      { status: 'slow', ms: 900 },
    ],
    of({ status: 'ok' }, { status: 'draining' }),
  ],
  ...[{ reason: 'pool exhausted' }, { code: 'ECONNREFUSED', message: 'no database' }, { id: 1, ok: false }],
];

function useBuild({ sdk, cli, node }: Build) {
  let cluster: ServerCluster;
  let client: currentSdk.Latchkey;
  beforeAll(async () => {
    cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
    cluster.startNode('n1', node);
    await cluster.leader();
    client = await sdk.connect({ endpoints: cluster.endpoints, sessionTtlMs: 60_000, requestTimeoutMs: 60_000 });
    await vi.waitFor(() => client.config('any').rollouts(), 60_000);
  });
  afterAll(async () => {
    await client?.close();
    await cluster[Symbol.asyncDispose]();
  });

  async function serve(hooks: Hooks): Promise<currentSdk.ConfigClient> {
    const config = client.config(randomUUID());
    await config.set('limits/max', 1);
    // A program in JavaScript can return anything from `health`.
    (await config.live('limits', hooks as object)).on('error', () => undefined);
    return config;
  }
  async function outcome(hooks: Hooks): Promise<unknown> {
    const rollout = await (await serve(hooks)).rollout(CHANGE, { stages: [1], bakeMs: 0, timeoutMs: 60_000 });
    return rollout.done().then(
      ({ phase }) => phase,
      ({ details }) => details.cause,
    );
  }
  const set = ({ namespace }: currentSdk.ConfigClient, flags: string) =>
    runCli(cluster.endpoints, `config set ${namespace}/limits/max 2 ${flags}`.split(' '), cli);
  /** The results that do not have the expected outcome. */
  async function exceptions(results: readonly unknown[], expected: string): Promise<unknown[]> {
    const outcomes = await Promise.all(results.map((result) => outcome({ health: async () => result })));
    return results.filter((_, at) => outcomes[at] !== expected);
  }
  return { serve, outcome, set, exceptions, url: () => cluster.url('n1') };
}

export function testPrograms(for03: Build, for04: Build): void {
  describe.each([for03])('a program of 0.3.0, on $version', (build) => {
    const { serve, outcome, set, exceptions } = useBuild(build);

    it('returns the response to its probe from health', async () => {
      expect(await exceptions(HEALTHY, 'promoted')).toEqual([]);
    });

    it('returns what it assigns from apply', async () => {
      const hosts = (function* () {
        yield 'first';
      })();
      const values = [hosts, (async function* () {})(), [new BehaviorSubject(1)], new Subject(), interval(1)];
      const outcomes = values.map((value) => outcome({ apply: () => value, hookTimeoutMs: 1_000 }));
      expect(await Promise.all(outcomes)).toEqual(values.map(() => 'promoted'));
      expect([...hosts]).toEqual(['first']);
    });

    it('passes --check with an apply that outlasts the instance timeout', async () => {
      const config = await serve({ apply: ({ max }) => max === 2 && delay(4_000), hookTimeoutMs: 60_000 });
      expect(await set(config, '--check --instance-timeout 3s')).toMatchObject({ code: 0 });
    });
  });

  describe.each([for04])('a program of 0.4.0, on $version', (build) => {
    const { serve, outcome, set, exceptions } = useBuild(build);

    it('aborts a roll-out with an unhealthy result', async () => {
      expect(await exceptions(UNHEALTHY, 'unhealthy')).toEqual([]);
    });

    it('passes with a healthy verdict, whatever else its result holds', async () => {
      const results = [
        { ok: true, status: 0 },
        { status: 'degraded', cache: 'down', ready: false },
        { db: { status: 'up', connected: 0 } },
        { errors: { status: 'up', rate: 0 } },
      ];
      expect(await exceptions(results, 'promoted')).toEqual([]);
    });

    it('rejects a value with an Observable that fails or hangs', async () => {
      for (const work of [throwError(() => new Error('full')), NEVER])
        expect(await outcome({ apply: ({ max }) => max === 2 && work, hookTimeoutMs: 200 })).toBe('applyFailed');
    });

    it('learns that its apply is a generator', async () => {
      await expect(serve({ *apply() {} })).rejects.toThrow('never ran');
    });

    it('fails --check with an apply that outlasts its hookTimeoutMs', async () => {
      const config = await serve({ apply: ({ max }) => max === 2 && new Promise(() => undefined), hookTimeoutMs: 200 });
      expect(await set(config, '--check')).toMatchObject({ code: 11 });
    });
  });
}

export function testExitingScript(builds: readonly Build[]): void {
  describe.each(builds)('the SDK of 0.3.0, on $version', (build) => {
    const { serve, set, url } = useBuild(build);

    it('runs a script that exits during a bake', async () => {
      let endBake = (): void => undefined;
      const mayEnd = new Promise<void>((resolve) => (endBake = resolve));
      const config = await serve({ health: () => mayEnd, hookTimeoutMs: 60_000 });
      const command = set(config, '--rollout 1,100% --bake 100ms --instance-timeout 1m');
      await expect.poll(() => config.rollouts()).toMatchObject([{ phase: 'bake' }]);
      const args = [pathToFileURL(RELEASE_0_3.sdk).href, url(), config.namespace];
      expect(await Program.node(['--input-type=module', '--eval', SCRIPT, ...args]).ended).toMatchObject({ code: 0 });
      endBake();
      expect(await command).toMatchObject({ code: 0 });
    });
  });
}
