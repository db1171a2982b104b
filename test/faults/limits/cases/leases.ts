import { times, type LimitCase } from '../limit-case.js';
import { keyOf } from '../sample-data.js';
import type { WireClient } from '../wire-client.js';
import { DAY_MS, fillKeys, grantLease, leaseIdOf, ONE_BYTE, QUOTA_KEYS, untilRemoved } from './write-data.js';

const MAX_LEASES = 100_000;
const SIZES = { tenfold: 10_000, limit: MAX_LEASES };
const SHORT_TTL_MS = 5_000;
/** Long enough to grant all leases and attach a key to each. */
const CROWD_TTL_MS = 20_000;

const grantLeases = (wire: WireClient, count: number, ttlMs: number): Promise<void> =>
  wire.askMany(count, (index) => ({ op: 'leaseGrant', id: leaseIdOf(index), ttlMs }));

export const LEASE_CASES: readonly LimitCase[] = [
  {
    name: 'lease-grants',
    drives: ['leaseGrant', 'leaseKeepAlive', 'leaseRevoke'],
    unit: 'leases',
    sizes: SIZES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      return async () => {
        await grantLeases(wire, size, DAY_MS);
        await wire.askMany(size, (index) => ({ op: 'leaseKeepAlive', id: leaseIdOf(index) }));
        await wire.askMany(size, (index) => ({ op: 'leaseRevoke', id: leaseIdOf(index) }));
      };
    },
  },
  {
    name: 'lease-abandon',
    drives: ['leaseAbandon'],
    unit: 'keys',
    sizes: { tenfold: 1_000, limit: QUOTA_KEYS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const id = await grantLease(wire);
      await fillKeys(wire, size, id);
      return () => untilRemoved(caller, wire.ask({ op: 'leaseAbandon', id }));
    },
  },
  {
    name: 'lease-revoke',
    drives: ['leaseRevoke'],
    unit: 'keys',
    sizes: { tenfold: 1_000, limit: QUOTA_KEYS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const id = await grantLease(wire);
      await fillKeys(wire, size, id);
      return () => untilRemoved(caller, wire.ask({ op: 'leaseRevoke', id }));
    },
  },
  {
    name: 'lease-expiry',
    drives: [],
    unit: 'keys',
    sizes: { tenfold: 1_000, limit: QUOTA_KEYS },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const id = await grantLease(wire, SHORT_TTL_MS);
      const renew = (): void => void wire.ask({ op: 'leaseKeepAlive', id }).catch(() => undefined);
      const renewals = setInterval(renew, SHORT_TTL_MS / 10).unref();
      await fillKeys(wire, size, id);
      return () => {
        clearInterval(renewals);
        return untilRemoved(caller, null);
      };
    },
  },
  {
    name: 'leases-expire-together',
    drives: ['POST /v1/leadership/transfer'],
    unit: 'leases with a key',
    sizes: SIZES,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      await grantLeases(wire, size, CROWD_TTL_MS);
      await wire.askMany(size, (at) => ({ op: 'put', key: keyOf('k/', at), value: ONE_BYTE, lease: leaseIdOf(at) }));
      // A new leader counts all leases from the same moment.
      return async () => {
        await caller.http('POST /v1/leadership/transfer', {});
        await untilRemoved(caller, null);
      };
    },
  },
  {
    name: 'keepalive-holding',
    drives: ['leaseKeepAlive'],
    unit: 'locks held',
    sizes: { tenfold: 100, limit: 10_000 },
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      const id = await grantLease(wire);
      await wire.askMany(size, (index) => ({ op: 'acquire', space: 'locks', name: keyOf('l', index), lease: id }));
      return () => wire.ask({ op: 'leaseKeepAlive', id, holding: times(size, (index) => index + 2) });
    },
  },
];
