import { binary, event, http, rule, type Call, type Rule, type Scene } from './calls.js';

const UNKNOWN_LEASE = '7000000000000000';
const value = Buffer.from('1');

export function lockRules({ name, lease, fencingToken }: Scene): readonly Rule[] {
  const kinds = (['lock', 'election'] as const).flatMap((kind) => {
    const space = `${kind}s` as const;
    const take = kind === 'lock' ? 'acquire' : 'campaign';
    return [
      rule(
        [`read ${kind}`],
        binary({ op: 'lockInspect', space, name }),
        http(`GET /v1/${space}/{${name}}`),
        http(`GET /v1/browse/queue?space=${space}&name=${name}`),
        event(`${kind}:get`, { name }),
      ),
      rule(
        [`lock ${kind}`],
        binary({ op: 'acquire', space, name: `${name}/below`, lease, waitMs: 0 }),
        binary({ op: 'holdReport', event: 'tried', space, names: [name], fencingToken: 1 }),
        http(`POST /v1/${space}/{${name}}/${take}`, { lease }),
        event(`${kind}:${take}`, { name, lease }),
      ),
      rule([`write ${kind}`], binary({ op: 'forceRelease', space, name })),
      rule([], binary({ op: 'lockList', space }), http(`GET /v1/${space}`), http(`GET /v1/browse/${space}`)),
    ];
  });
  return [
    ...kinds,
    rule(['read lock'], binary({ op: 'lockHistory', name }), http(`GET /v1/locks/{${name}}/history`)),
    rule(['lock lock'], http('POST /v1/locks/-/acquire-all', { lease, names: [`${name}/a`, `${name}/b`] })),
    rule(
      ['lock lock *'],
      binary({ op: 'acquire', space: 'locks', name: `${name}/c`, otherNames: ['other'], lease, waitMs: 0 }),
    ),
    rule(
      ['write lock'],
      binary({ op: 'put', key: `locks/${name}/${lease}`, value, lease }),
      http(`DELETE /v1/locks/{${name}}`),
      http(`DELETE /v1/locks/{${name}}`, undefined, { headers: { 'if-match': `"${fencingToken}"` } }),
    ),
    rule(['write election'], http(`DELETE /v1/elections/{${name}}`)),
    rule(['read election'], http(`GET /v1/elections/{${name}}/watch`), event('election:watch', { name })),
    rule(
      ['lock election'],
      binary({ op: 'put', key: `elections/${name}/${lease}`, value, lease }),
      http(`POST /v1/elections/{${name}}/proclaim`, { lease, value: 1 }),
      event('election:proclaim', { name, lease, value: 1 }),
      http(`POST /v1/elections/{${name}%2Fvacant}/proclaim`, { lease, value: 1 }),
      event('election:proclaim', { name: `${name}/vacant`, lease, value: 1 }),
    ),
  ];
}

export function leaseRules({ name, lease: own, foreignLease }: Scene): readonly Rule[] {
  const uses = (lease: string): readonly Call[] => [
    binary({ op: 'leaseKeepAlive', id: lease }),
    binary({ op: 'leaseInfo', id: lease }),
    binary({ op: 'leaseRetime', id: lease }),
    binary({ op: 'holdInfo', id: lease }),
    binary({ op: 'holdRelease', id: lease }),
    binary({ op: 'watchHold', id: lease }),
    http(`PUT /v1/leases/{${lease}}/ttl`, { ttlMs: 3_600_000 }),
    binary({ op: 'watchEvictions', lease }),
    binary({ op: 'instanceRegister', lease, instance: { name: 'a', host: 'b', pid: 1, version: '0', labels: {} } }),
    binary({ op: 'release', space: 'locks', name, lease }),
    binary({ op: 'txn', compare: [], success: [], failure: [] }, lease),
    http(`GET /v1/leases/{${lease}}`),
    http(`PUT /v1/leases/{${lease}}/keepalive`),
    http(`POST /v1/locks/{${name}}/release`, { lease }),
    http(`POST /v1/elections/{${name}}/resign`, { lease }),
    event('lease:keepalive', { id: lease }),
    event('lease:get', { id: lease }),
    event('lock:release', { name, lease }),
    event('election:resign', { name, lease }),
  ];
  const revocations = (id: string): readonly Call[] => [
    binary({ op: 'leaseRevoke', id }),
    binary({ op: 'leaseAbandon', id }),
    http(`DELETE /v1/leases/{${id}}`),
    event('lease:revoke', { id }),
  ];
  const terms = { ttlMs: 3_600_000 };
  return [
    rule([], ...uses(own), ...revocations(UNKNOWN_LEASE)),
    rule([], binary({ op: 'leaseGrant', ...terms }), http('POST /v1/leases', terms), event('lease:grant', terms)),
    rule([], binary({ op: 'leaseList' }), http('GET /v1/leases'), http('GET /v1/browse/sessions')),
    rule([], http('GET /v1/problems')),
    rule([], binary({ op: 'instanceList' }), http('GET /v1/instances')),
    rule(
      ['admin'],
      ...uses(foreignLease),
      binary({ op: 'acquire', space: 'locks', name, lease: foreignLease, waitMs: 0 }),
      http('POST /v1/txn', { failure: [{ op: 'put', key: `${name}/x`, value: '1', lease: foreignLease }] }),
      http(`POST /v1/elections/{${name}}/proclaim`, { lease: foreignLease, value: 1 }),
      ...revocations(foreignLease),
    ),
  ];
}
