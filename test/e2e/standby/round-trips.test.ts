// @module-tag postgres
// @module-tag pgbouncer
// @module-tag posix
import { setTimeout } from 'node:timers/promises';
import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { Pooler } from '../../support/poolers.js';
import { queryOnce } from '../../support/postgres.js';
import { RoundTripWire } from '../../support/round-trip-wire.js';
import { FREQUENT_CHECKPOINTS } from './long-load.js';
import { PairProcess } from './pair.js';

const token = 'a-bootstrap-token-for-counting-round-trips';
/** The connections that claim, check, read or write the store. The others follow timers, and no call waits for them. */
const STEPS = /"application_name":"latchkey n1( claim)?"|^(?!.*latchkey n1 verify).*REPEATABLE READ READ ONLY/;
/** One shows that the store is free, and one that the claim was won. */
const HEARTBEATS = 2;
const MAX_TAKEOVER_ROUND_TRIPS = 30;

/** The log's write without entries, which an idle node makes on a timer. */
const isProbe = (request: string): boolean => request.includes('{} {} {}');

it.for([
  { route: 'directly', hasLease: true },
  { route: 'directly', hasLease: false },
  { route: 'through a pooler', hasLease: true },
])(
  'reaches its database twice for a lock pair, and at most 30 times in a row for a takeover: %o',
  async ({ route, hasLease }) => {
    const { url } = await createManagedDatabase();
    await using pooler = route === 'directly' ? null : await Pooler.pgbouncer(url);
    await using wire = await RoundTripWire.to(pooler?.url ?? url);
    const active = await PairProcess.start(pooler?.url ?? url, {
      ...FREQUENT_CHECKPOINTS,
      LATCHKEY_BOOTSTRAP_TOKEN: token,
    });
    const starting = PairProcess.start(wire.url, { LATCHKEY_BOOTSTRAP_TOKEN: token });
    const writer = await connect({ endpoints: [active.url], token });
    if (hasLease) await writer.timedLock('held', { ttlMs: 600_000 }).acquire();
    for (let count = 0; count < 100; count += 1) await writer.kv.put(`key/${count}`, 'value');
    await writer.close();
    await expect.poll(() => queryOnce(url, 'SELECT FROM latchkey.checkpoint WHERE snapshot_index > 0')).toHaveLength(1);
    const standby = await starting;

    wire.takeRoundTrips();
    wire.delayMs = 60;
    await Promise.all([active.program.stop(), standby.active()]);
    await using client = await connect({ endpoints: [standby.url], token, sessionTtlMs: 600_000 });
    await client.kv.put('first', 'write');
    const trips = wire.takeRoundTrips(STEPS);
    const takeover = trips.slice(0, trips.findIndex((request) => /first.{0,4}write/.test(request)) + 1);
    expect(takeover.join()).toMatch(/^\(connect\).*COPY/);
    const summary = takeover.map((request) => request.slice(0, 80)).join('\n');
    expect(HEARTBEATS + takeover.length, summary).toBeLessThanOrEqual(MAX_TAKEOVER_ROUND_TRIPS);

    // The first lock may wait behind the first renewal of the session.
    await client.lock('a').run(() => undefined);
    for (const pauseMs of [0, 0, 300]) {
      await setTimeout(pauseMs);
      wire.takeRoundTrips();
      await client.lock('a').run(() => undefined);
      expect(wire.takeRoundTrips(STEPS).filter((request) => !isProbe(request))).toHaveLength(2);
    }
  },
);
