// A released process and one of this build on one database, as during a deploy and its rollback.
import { VERSION } from '@latchkey/node-service';
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { PairProcess } from '../../e2e/standby/pair.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { Pooler } from '../../support/poolers.js';
import { queryOnce } from '../../support/postgres.js';
import { httpCall } from '../compatibility/http-call.js';
import { clusterVersionOf } from '../releases.js';
import { importReleasedSdk, RELEASE } from './released-build.js';

const NEEDS = { tags: ['postgres', 'pgbouncer'] };
const token = 'the-bootstrap-token-of-this-cluster';
const PATIENT = { token, sessionTtlMs: 120_000, requestTimeoutMs: 120_000 };

export function testMixedPair(route: 'direct' | 'pooled', signals: readonly NodeJS.Signals[]): void {
  it.for(signals)(`forwards and takes over both ways (%s, ${route})`, NEEDS, async (signal) => {
    const database = await createManagedDatabase();
    await using pooler = route === 'pooled' ? await Pooler.pgbouncer(database.url) : null;
    const settings = {
      LATCHKEY_BOOTSTRAP_TOKEN: token,
      LATCHKEY_MAX_CLUSTER_VERSION: String(clusterVersionOf(RELEASE)),
    };
    const start = (version: string): Promise<PairProcess> =>
      PairProcess.start((pooler ?? database).url, settings, {
        entry: version === VERSION ? undefined : RELEASE.server,
      });
    const statusAt = async ({ url }: PairProcess) => (await httpCall(url, { path: '/v1/status' }, token)).body;
    const readOrigin = () =>
      queryOnce(database.url, 'SELECT store_id, tables, server, first_revision FROM latchkey.origin');

    let [active, standby] = [await start(RELEASE.version), await start(VERSION)];
    await expect.poll(async () => (await statusAt(standby))['historyId']).toEqual(expect.any(String));
    const [{ historyId }, origin] = [await statusAt(standby), await readOrigin()];
    expect(origin).toHaveLength(1);

    for (const [from, to] of [
      [RELEASE.version, VERSION],
      [VERSION, RELEASE.version],
    ] as const) {
      expect(await statusAt(standby)).toMatchObject({ version: from, historyId });
      expect((await httpCall(standby.url, { path: '/v1/kv/none' })).status).toBe(401);
      const options = { endpoints: [standby.url], ...PATIENT };
      await using old = await (await importReleasedSdk()).connect(options);
      await using current = await connect(options);
      const held = await old.lock('job').acquire();
      const timed = await old.timedLock('cart', { ttlMs: 600_000 }).acquire();
      const { revision } = await current.kv.put('turn', from);
      const watch = current.kv.watch('turn', { fromRevision: revision + 1 });

      active.program.child.kill(signal);
      const written = await old.kv.put('turn', to);
      await standby.active();
      // A new history would end the lock and the watch, and make the revisions jump.
      expect(written.revision).toBe(revision + 1);
      expect((await watch.next()).value).toMatchObject({ revision: written.revision });
      expect(await current.lock('job').inspect()).toMatchObject({ holders: [{ fencingToken: held.fencingToken }] });
      expect(await statusAt(standby)).toMatchObject({ version: to, historyId });
      await held.release();
      const resumed = await current.timedLock('cart', { ttlMs: 600_000 }).resume(timed.id);
      expect(resumed?.fencingToken).toBe(timed.fencingToken);
      await resumed?.release();

      await active.program.stop('SIGKILL');
      [active, standby] = [standby, await start(from)];
      expect([active.takeovers, standby.takeovers, await readOrigin()]).toEqual([1, 0, origin]);
    }
  });
}
