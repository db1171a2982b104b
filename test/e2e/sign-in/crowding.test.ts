// Logins crowd out nothing.
import { connect } from '@latchkey/sdk';
import { MAX_LOGINS_PER_IDENTITY } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { logIn, TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { SecuredCluster } from '../../support/secured-cluster.js';
import { PATIENT_CLIENT, STEADY_LEADER } from '../../support/stalls.js';

const CALLERS = 50;

it("leaves room for an administrator's tokens, the audit log, other identities and a service's calls", async () => {
  using issuer = await TestIssuer.start();
  const settings = { ...STEADY_LEADER, LATCHKEY_TRUST_FILE: writeTrustFile([issuer.rule()]) };
  await using cluster = await SecuredCluster.start({ size: 1, settings });
  await cluster.admin('PUT', '/v1/auth/roles/shop', { grants: [{ permission: 'lock', resource: 'lock', name: '*' }] });
  await using service = await connect({ endpoints: [cluster.url], idToken: () => issuer.sign(), ...PATIENT_CLIENT });
  const held = await service.lock('held').acquire();

  const jwt = await issuer.sign({ sub: 'loop' });
  const tokens: unknown[] = [];
  const logInUntilRefused = async (): Promise<unknown> => {
    for (;;) {
      const { status, body } = await logIn(cluster.url, jwt);
      if (status !== 200) return body;
      tokens.push(body['token']);
    }
  };
  const flood = Promise.all(Array.from({ length: CALLERS }, logInUntilRefused));
  let callCount = 0;
  for (; tokens.length < MAX_LOGINS_PER_IDENTITY; callCount += 1) await service.lock('busy').run(() => undefined);
  for (const refusal of await flood) expect(refusal).toMatchObject({ code: 'TOO_MANY', details: { limit: 'logins' } });

  // A run is two calls, and each waits for at most one round of the callers' logins.
  expect(callCount).toBeGreaterThan(MAX_LOGINS_PER_IDENTITY / CALLERS / 4);
  expect(held.signal.aborted).toBe(false);
  expect((await logIn(cluster.url, jwt, tokens[0])).status).toBe(200);
  expect((await logIn(cluster.url, await issuer.sign({ sub: 'other' }))).status).toBe(200);
  await cluster.issue('operator');
  const { entries } = await cluster.admin<{ entries: unknown[] }>('GET', '/v1/audit?action=role');
  expect(entries).toMatchObject([{ action: 'role.set', target: 'shop' }]);
});
