import { expect, it } from 'vitest';
import * as currentSdk from '@latchkey/sdk';
import type { AcquireOptions } from '@latchkey/sdk';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { buildOf } from './program-builds.js';
import { importReleasedSdk, RELEASE_0_2 } from './released-build.js';
import { PATIENT, testPrograms } from './programs-cases.js';

testPrograms(await buildOf(RELEASE_0_2));

it.each([RELEASE_0_2])(
  'a short wait outlasts an outage on $version, and with the retry of the upgrade guide',
  async (release) => {
    const releasedSdk = await importReleasedSdk(release);
    await using cluster = await ServerCluster.start({ size: 1, storage: 'memory' });
    await using proxy = await TcpProxy.to(cluster.clientPort('n1'));
    await using released = await releasedSdk.connect({ endpoints: [proxy.url], ...PATIENT });
    await using current = await currentSdk.connect({ endpoints: [proxy.url], ...PATIENT });
    const options: AcquireOptions = { waitMs: 100 };
    const acquire = async (name: string, deadline = Date.now() + PATIENT.requestTimeoutMs): Promise<unknown> => {
      try {
        return await current.lock(name).acquire(options);
      } catch (error) {
        if (!(error instanceof currentSdk.UnavailableError) || Date.now() > deadline) throw error;
        return acquire(name, deadline);
      }
    };

    proxy.close();
    const calls = Promise.all([released.lock('released').acquire(options), acquire('retried')]);
    await expect(current.lock('plain').acquire(options)).rejects.toBeInstanceOf(currentSdk.UnavailableError);
    proxy.pass();
    expect((await calls).map((held) => Reflect.get(Object(held), 'name'))).toEqual(['released', 'retried']);
  },
);
