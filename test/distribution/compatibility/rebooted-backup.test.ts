// In each `rebooted` folder of the fixtures, a process with `LATCHKEY_STANDBY` issued a token after each of three starts of its
// Postgres, so the tokens jumped twice. The backup is from before the last start. 1.0.0 was held at cluster version 8.
import { expect, it } from 'vitest';
import { clientOf } from '../../e2e/standby/pair.js';
import { run } from '../../support/cli.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Fixtures } from './fixture.js';

it.each([
  ['0.7.0', 1],
  ['0.7.0', 3],
  ['1.0.0', 1],
  ['1.0.0', 3],
] as const)(
  'restores a backup of %s to %i nodes, above the tokens that were issued after it',
  async (version, size) => {
    const fixtures = new Fixtures(`${version}/rebooted`);
    await using cluster = await ServerCluster.prepare({
      size,
      storage: 'embedded',
      settings: { LATCHKEY_CLUSTER_ID: 'new' },
    });
    for (const id of cluster.ids) {
      const member = ['--node-id', id, '--cluster-id', 'new', '--peers', cluster.peers];
      const store = ['--storage', 'embedded', '--data-dir', cluster.dataDirectory(id)];
      const restored = await run(['restore', fixtures.path('cluster.backup'), ...member, ...store]);
      expect(restored).toMatchObject({ code: 0, stderr: '' });
    }
    for (const id of cluster.ids) cluster.startNode(id);
    await using client = await clientOf({ url: cluster.url(await cluster.leader()) });
    const { fencingToken } = await client.lock('job').acquire();
    expect(fencingToken).toBeGreaterThan(Math.max(...fixtures.json<number[]>('tokens.json')));
  },
);
