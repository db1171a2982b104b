// @module-tag postgres
import { connect } from '@latchkey/sdk';
import { expect, it, vi } from 'vitest';
import { logIn, TestIssuer, writeTrustFile } from '../../support/issuer.js';
import { PATIENT_CLIENT } from '../../support/stalls.js';
import { startPair } from '../standby/pair.js';

it('extends a token after a standby has taken over during an outage of the issuer', async () => {
  using issuer = await TestIssuer.start();
  const LATCHKEY_TRUST_FILE = writeTrustFile([issuer.rule({ roles: ['admin'], ttl: '2s' })]);
  const { active, standby } = await startPair({ LATCHKEY_TRUST_FILE, LATCHKEY_BOOTSTRAP_TOKEN: 'a'.repeat(32) });
  const idToken = vi.fn(() => issuer.sign());
  await using client = await connect({ endpoints: [standby.url], idToken, ...PATIENT_CLIENT });
  const held = await client.lock('held').acquire();
  const { body: earlier } = await logIn(standby.url, await issuer.sign());
  await expect.poll(() => issuer.keyFetchCount).toBeGreaterThanOrEqual(2);

  issuer.isDown = true;
  await active.program.stop('SIGKILL');
  await standby.active();
  const callCount = idToken.mock.calls.length;
  await expect.poll(() => idToken.mock.calls.length).toBeGreaterThan(callCount + 3);
  await client.kv.put('key', 'written');
  expect(held.signal.aborted).toBe(false);
  expect((await logIn(standby.url, await issuer.sign(), earlier['token'])).body).toMatchObject({ id: earlier['id'] });
});
