// @module-tag postgres
// @module-tag posix
import { VERSION } from '@latchkey/node-service';
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { PairProcess } from '../../../e2e/standby/pair.js';
import { createManagedDatabase } from '../../../support/managed-postgres.js';
import { httpCall } from '../../compatibility/http-call.js';
import { clusterVersionOf } from '../../releases.js';
import { importReleasedSdk, RELEASE } from '../released-build.js';
import { UpgradeLoad } from './upgrade-load.js';

const OLD = { version: RELEASE.version, entry: RELEASE.server, settings: {} };
const NEW = { version: VERSION, entry: undefined, settings: {} };
const HELD = { ...NEW, settings: { LATCHKEY_MAX_CLUSTER_VERSION: String(clusterVersionOf(RELEASE)) } };

it('replaces a released pair under load, returns to it and upgrades again', async () => {
  const { url } = await createManagedDatabase();
  const pair = [await PairProcess.start(url, {}, OLD), await PairProcess.start(url, {}, OLD)];
  const endpoints = pair.map((process) => process.url);
  await using load = new UpgradeLoad();
  await load.addClient((await importReleasedSdk()).connect, endpoints);
  await load.addClient(connect, endpoints);

  for (const { version, entry, settings } of [HELD, OLD, NEW]) {
    for (const [at, { program, port }] of pair.entries()) {
      expect(await program.stop()).toBe(0);
      await load.progress();
      pair[at] = await PairProcess.start(url, { ...settings, LATCHKEY_CLIENT_PORT: String(port) }, { entry });
      await load.progress();
    }
    for (const endpoint of endpoints)
      expect((await httpCall(endpoint, { path: '/v1/status' })).body).toMatchObject({ version });
  }
  await load.stopAndCheck();
});
