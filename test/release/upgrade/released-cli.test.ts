import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Latchkey } from '@latchkey/sdk';
import { scratchDirectory } from '../../support/scratch.js';
import { httpCall } from '../compatibility/http-call.js';
import { shapeOf } from '../compatibility/shape.js';
import { CLI_ENTRY, runCli, start } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { importReleasedSdk, RELEASE_0_1, RELEASE_0_3, RELEASE_0_4 } from './released-build.js';

const LEASE = '00000000000000aa';

/** Command lines, run in this order, with their exit codes. */
const SCRIPT: readonly (readonly [string, number])[] = [
  ['kv put app/a hello', 0],
  [`kv put app/b leased --lease ${LEASE} --json`, 0],
  ['kv put app/a again --if-revision 0', 5],
  ['kv get app/a', 0],
  ['kv range app/ --json', 0],
  ['kv delete app/a', 0],
  ['kv get app/a', 4],
  ['config set shop/max 100', 0],
  ['config set shop/max {"a":[1]} --json', 0],
  ['config rollback shop/max --to 6', 0],
  ['config get shop/max', 0],
  ['config list shop', 0],
  ['config history shop/max --json', 0],
  ['lock job -- printenv LATCHKEY_FENCING_TOKEN', 0],
  ['lock held --wait 0s -- echo never', 4],
  ['locks held --json', 0],
  [`lease revoke ${LEASE}`, 0],
  ['locks held', 0],
];

/** Run after `SCRIPT`. One instance reads `fleet/limits`, and accepts only numbers. */
const SCRIPT_SINCE_0_3: typeof SCRIPT = [
  ['config set fleet/limits/max 1 --check', 0],
  ['config set fleet/limits/max many --check', 10],
  ['config set fleet/limits/max 2 --rollout 100% --bake 0s', 0],
  ['config set fleet/limits/max many --wait', 11],
  ['config undo fleet --wait', 0],
  ['config status fleet --json', 0],
  ['config namespaces', 0],
  ['config export fleet --format env', 0],
  ['rollout list --json', 0],
  ['instances --json', 0],
  ['elections --json', 0],
  ['unlock held', 4],
];

describe.each([RELEASE_0_1, RELEASE_0_3, RELEASE_0_4])(
  'the CLI of $version against the current server, and the current CLI in its place',
  (release) => {
    // Three identical single-node clusters. The released CLI on the released server gives the expected output.
    let reference: ServerCluster;
    let forReleased: ServerCluster;
    let forCurrent: ServerCluster;
    const clusters: ServerCluster[] = [];
    const instances: Latchkey[] = [];

    async function startServer(options: { readonly entry?: string }): Promise<ServerCluster> {
      const cluster = await ServerCluster.prepare({ size: 1, storage: 'memory' });
      clusters.push(cluster);
      cluster.startNode('n1', options);
      const url = cluster.url(await cluster.leader());
      await httpCall(url, { method: 'POST', path: '/v1/leases', body: { id: LEASE, ttlMs: 3_600_000 } });
      await httpCall(url, { method: 'POST', path: '/v1/locks/held/acquire', body: { lease: LEASE } });
      if (release !== RELEASE_0_1) {
        const instance = await (
          await importReleasedSdk(release)
        ).connect({ endpoints: [url], clientName: 'orders', sessionTtlMs: 60_000 });
        instances.push(instance);
        await instance.config('fleet').live('limits', { validate: z.object({ max: z.int().optional() }) });
      }
      return cluster;
    }

    beforeAll(async () => {
      reference = await startServer({ entry: release.server });
      forReleased = await startServer({});
      forCurrent = await startServer({});
    });
    afterAll(async () => {
      await Promise.all(instances.map((instance) => instance.close()));
      await Promise.all(clusters.map((cluster) => cluster[Symbol.asyncDispose]()));
    });

    async function expectSame(observe: (cluster: ServerCluster, cli: string) => Promise<object>): Promise<void> {
      const [expected, released, current] = await Promise.all([
        observe(reference, release.cli),
        observe(forReleased, release.cli),
        observe(forCurrent, CLI_ENTRY),
      ]);
      expect.soft(released, 'released CLI').toMatchObject(expected);
      expect.soft(current, 'current CLI').toMatchObject(expected);
    }

    it.each(release === RELEASE_0_1 ? SCRIPT : [...SCRIPT, ...SCRIPT_SINCE_0_3])(
      '%s prints the same and exits with %i',
      (line, exitCode) =>
        expectSame(async ({ endpoints }, cli) => {
          const { code, stdout, stderr } = await runCli(endpoints, line.split(' '), cli);
          expect(code, stderr).toBe(exitCode);
          return line.includes('--json') ? JSON.parse(withoutTimes(stdout)) : { stdout: withoutTimes(stdout) };
        }),
    );

    it.each(['config watch shop --from-revision 8', 'kv watch app/a --key --from-revision 5', 'elect scheduler me'])(
      '%s starts with the same event',
      (line) =>
        expectSame(async (cluster, cli) => {
          const program = start([...line.split(' '), '--json', '--endpoints', cluster.url('n1')], {}, cli);
          return JSON.parse(withoutTimes(await program.nextLine()));
        }),
    );

    it.each(['status', 'member list', 'lease grant 30s', 'backup FILE'])('%s --json has the same fields', (line) =>
      expectSame(async ({ endpoints }, cli) => {
        const directory = scratchDirectory();
        const args = line.split(' ').map((word) => (word === 'FILE' ? join(directory, 'backup') : word));
        const { code, stdout, stderr } = await runCli(endpoints, [...args, '--json'], cli);
        expect(code, stderr).toBe(0);
        return shapeOf(JSON.parse(stdout));
      }),
    );
  },
);

/** Also without the ids of sessions, which are random. */
function withoutTimes(output: string): string {
  return output
    .replaceAll(/\d{4}-\d\d-\d\d[T ][\d:.]+Z?/g, '<time>')
    .replaceAll(/(?<="(sinceMs|remainingMs|\w+AtMs|phaseSinceMs)": ?)\d+/g, '0')
    .replaceAll(new RegExp(`(?!${LEASE})\\b[0-9a-f]{16}\\b`, 'g'), '<session>');
}
