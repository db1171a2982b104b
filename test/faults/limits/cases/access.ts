import { randomBytes } from 'node:crypto';
import type { Grant } from '@latchkey/contracts';
import type { Caller } from '../caller.js';
import { times, type LimitCase } from '../limit-case.js';
import { keyOf } from '../sample-data.js';
import { LOGINS_CASE } from './logins.js';
import { ONE_BYTE, untilRemoved } from './write-data.js';
import { getEach, routesOf } from './read-data.js';

const SECURED = { LATCHKEY_BOOTSTRAP_TOKEN: randomBytes(24).toString('hex') };
const LIST_PATHS = ['/v1/auth/roles', '/v1/auth/tokens', '/v1/auth/certificates', '/v1/audit?limit=1000'];
const GRANTS_PER_ROLE = 128;
const ROLES_PER_TOKEN = 16;
const REQUESTS_IN_FLIGHT = 50;

const grantsOf = (role: number, count: number = GRANTS_PER_ROLE): Grant[] =>
  times(count, (index) => ({ permission: 'write', resource: 'key', name: `r${role}/${index}/*` }));

async function repeat(count: number, send: (index: number) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += REQUESTS_IN_FLIGHT)
    await Promise.all(times(Math.min(REQUESTS_IN_FLIGHT, count - from), (index) => send(from + index)));
}

/** Leaves room for a few more of each. */
async function fillAccess(caller: Caller, tokenCount: number): Promise<void> {
  const roleCount = tokenCount / 10 - 2;
  await repeat(roleCount, (role) => caller.http('POST /v1/auth/roles', { name: `r${role}`, grants: grantsOf(role) }));
  await repeat(tokenCount - 5, (token) => {
    const roles = times(ROLES_PER_TOKEN, (index) => `r${index === 0 ? 0 : 1 + ((token + index) % (roleCount - 1))}`);
    return caller.http('POST /v1/auth/tokens', { identity: `i${token}`, roles });
  });
}

async function changeAccess(caller: Caller): Promise<void> {
  await caller.http('POST /v1/auth/roles', { name: 'new' });
  await caller.http('POST /v1/auth/roles/{new}/grant', { grants: grantsOf(0) });
  await caller.http('POST /v1/auth/roles/{new}/revoke', { grants: grantsOf(0) });
  await caller.http('PUT /v1/auth/roles/{r0}', { grants: grantsOf(1) });
  const { id } = await caller.http<{ id: string }>('POST /v1/auth/tokens', { identity: 'new', roles: ['new'] });
  await caller.http(`POST /v1/auth/tokens/{${id}}/rotate`, {});
  await caller.http(`DELETE /v1/auth/tokens/{${id}}`);
  await caller.http('PUT /v1/auth/certificates', { subject: 'CN=new', roles: ['new'] });
  await caller.http('DELETE /v1/auth/certificates?subject=CN%3Dnew');
  // Every token has this role.
  await caller.http('DELETE /v1/auth/roles/{r0}');
}

export const ACCESS_CASES: readonly LimitCase[] = [
  LOGINS_CASE,
  {
    name: 'auth-enable',
    drives: ['POST /v1/auth/enable'],
    unit: 'connections open',
    sizes: { tenfold: 100, limit: 2_000 },
    prepare: async ({ caller, cluster }, size) => {
      await repeat(size, () => caller.wire());
      return async () => {
        cluster.token = (await caller.http<{ token: string }>('POST /v1/auth/enable', {})).token;
      };
    },
  },
  {
    name: 'access-lists',
    drives: routesOf(LIST_PATHS),
    unit: 'tokens',
    sizes: { tenfold: 500, limit: 10_000 },
    settings: SECURED,
    prepare: async ({ caller }, size) => {
      await fillAccess(caller, size);
      return () => getEach(caller, LIST_PATHS);
    },
  },
  {
    name: 'access-changes',
    drives: [
      'POST /v1/auth/roles',
      'PUT /v1/auth/roles/{}',
      'POST /v1/auth/roles/{}/grant',
      'POST /v1/auth/roles/{}/revoke',
      'DELETE /v1/auth/roles/{}',
      'POST /v1/auth/tokens',
      'POST /v1/auth/tokens/{}/rotate',
      'DELETE /v1/auth/tokens/{}',
      'PUT /v1/auth/certificates',
      'DELETE /v1/auth/certificates',
    ],
    unit: 'tokens, and a tenth as many roles',
    sizes: { tenfold: 200, limit: 10_000 },
    settings: SECURED,
    prepare: async ({ caller }, size) => {
      await fillAccess(caller, size);
      return () => changeAccess(caller);
    },
  },
  {
    name: 'audited-delete',
    drives: ['delete'],
    unit: 'settings',
    sizes: { tenfold: 1_000, limit: 480_000 },
    settings: SECURED,
    prepare: async ({ caller }, size) => {
      const wire = await caller.wire();
      for (let from = 0; from < size; from += 1_000) {
        const changes = times(1_000, (index) => ({ key: keyOf('k', from + index), value: ONE_BYTE }));
        await wire.ask({ op: 'configChange', namespace: 'app', changes });
      }
      return () => untilRemoved(caller, wire.ask({ op: 'delete', range: { prefix: 'config/' } }));
    },
  },
];
