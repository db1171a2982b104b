import { expect, it } from 'vitest';
import { runDoctor } from '../../support/doctor.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { RELEASE_0_1 } from './released-build.js';

/** The Date header is the only clock that the release shows, and Node does not take it from `Date.now`. */
const SLOW_CLOCK = `
  import { subscribe } from 'node:diagnostics_channel';
  subscribe('http.server.request.start', ({ response }) => response.setHeader('date', new Date(Date.now() - 60000).toUTCString()));`;

it('doctor examines a cluster with nodes of the release, with and without a leader', async () => {
  await using cluster = await ServerCluster.prepare({ storage: 'memory' });
  const settings = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(SLOW_CLOCK)}` };
  cluster.startNode('n1', { entry: RELEASE_0_1.server });
  cluster.startNode('n2', { entry: RELEASE_0_1.server, settings });
  cluster.startNode('n3');
  await cluster.leader();
  const expectThrough = (ids: readonly string[], code: number, found: string[]): Promise<void> =>
    expect.poll(() => runDoctor(ids.map((id) => cluster.url(id)))).toEqual({ code, found });

  await expectThrough(cluster.ids, 1, ['warning versions n1 n2 n3', 'warning clocks n2']);
  await expectThrough(['n3'], 1, ['unknown peers n1', 'unknown peers n2', 'warning versions n1 n2 n3']);
  await Promise.all([cluster.kill('n2'), cluster.kill('n3')]);
  await expectThrough(['n1'], 3, ['error leader', 'error peers n2', 'error peers n3', 'unknown replication']);
});
