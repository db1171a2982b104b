import { expect, it } from 'vitest';
import { freePorts } from '../../../../test/support/launcher/free-ports.js';
import { checkEndpoints } from './cluster-checks.js';
import { collectEvidence } from './evidence.js';

it.each([
  [{ code: 'ENOTFOUND', message: 'no such host' }, /DNS record/],
  [null, /^Start the node/],
])('advises on an endpoint that is down by the failure of its look-up: %j', async (failure, advice) => {
  const [port] = await freePorts(1);
  const lookups = new Map([['localhost', { host: 'localhost', durationMs: 1, addresses: [], failure }]]);
  const evidence = await collectEvidence({ endpoints: [`http://localhost:${port}`], timeoutMs: 300 }, lookups);
  // A busy machine can make any step slow, which has advice of its own.
  const failures = evidence.failures.map((each) => ({ ...each, slowest: undefined }));
  expect(checkEndpoints({ ...evidence, failures })).toMatchObject([{ action: expect.stringMatching(advice) }]);
});
