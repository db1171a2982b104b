import { binary, event, http, rule, type Rule } from './calls.js';

const grants = [{ permission: 'read', resource: 'key', name: 'x' }];
/** A single node without a peer listener refuses changes of its members, after authorizing them. */
const SINGLE_NODE = { isRefusedAsInvalid: true } as const;

export const CLUSTER_RULES: readonly Rule[] = [
  rule(
    ['nothing'],
    ...['/healthz', '/readyz', '/ui', '/ui/{absent.js}', '/docs', '/docs/{absent.js}'].map((path) =>
      http(`GET ${path}`),
    ),
    http('GET /v1/auth/login'),
    // `test/e2e/sign-in` tests whom these admit.
    ...['', '/begin', '/finish'].map((step) => http(`POST /v1/auth/login${step}`, {}, { isRefusedAsInvalid: true })),
    // With a token that is not valid it answers 401.
    http('GET /v1/auth', undefined, { isAnonymous: true }),
  ),
  rule(
    [],
    binary({ op: 'status' }),
    ...['/metrics', '/v1/status', '/v1/members', '/v1/cluster'].map((path) => http(`GET ${path}`)),
    ...['settings', 'changes', 'activity'].map((listing) => http(`GET /v1/browse/${listing}`)),
  ),
  rule(
    ['connection'],
    binary({ op: 'cancel', request: 1 }),
    binary({ op: 'unwatch', watchId: 1 }),
    event('watch:cancel', { watchId: 'none' }),
  ),
  rule(
    ['admin'],
    binary({ op: 'compact', revision: 1e9 }),
    binary({ op: 'secretKeys' }),
    binary({ op: 'secretReencrypt' }),
    http('POST /v1/compact', { revision: 1e9 }),
    http('GET /v1/secrets/keys'),
    http('POST /v1/secrets/reencrypt'),
    http('GET /v1/backup'),
    http('POST /v1/members', { id: 'n2', peerUrl: 'http://n2.invalid:1' }, SINGLE_NODE),
    http('POST /v1/members/{n2}/promote', undefined, SINGLE_NODE),
    http('DELETE /v1/members/{n2}', undefined, SINGLE_NODE),
    http('POST /v1/leadership/transfer', { to: 'n2' }, SINGLE_NODE),
    http('POST /v1/safe-to-stop'),
    http('GET /v1/audit'),
    http('POST /v1/auth/enable'),
    http('GET /v1/auth/tokens'),
    http('POST /v1/auth/tokens', { identity: 'new', roles: ['admin'] }),
    http('POST /v1/auth/tokens/{0000000000000000}/rotate', {}),
    http('DELETE /v1/auth/tokens/{0000000000000000}'),
    http('GET /v1/auth/roles'),
    http('POST /v1/auth/roles', { name: 'new' }),
    http('PUT /v1/auth/roles/{new}', { grants }),
    http('POST /v1/auth/roles/{new}/grant', { grants }),
    http('POST /v1/auth/roles/{new}/revoke', { grants }),
    http('DELETE /v1/auth/roles/{new}'),
    http('GET /v1/auth/certificates'),
    http('PUT /v1/auth/certificates', { subject: 'CN=new', roles: ['admin'] }),
    http('DELETE /v1/auth/certificates?subject=CN%3Dnew'),
  ),
];
