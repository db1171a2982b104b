import { connect } from '@latchkey/sdk';
import { expect, it } from 'vitest';
import { SecuredCluster } from '../../support/secured-cluster.js';

it('records each forced write of settings in the audit log, over HTTP and in the SDK', async () => {
  await using cluster = await SecuredCluster.start({ size: 1 });
  await using client = await connect({ endpoints: [cluster.url], token: cluster.adminToken });
  const config = client.config('app');
  await config.live('');
  await config.set('max', 1);
  const { revision } = await cluster.admin<{ revision: number }>('PUT', '/v1/config/app/max', {
    value: 2,
    force: true,
  });
  await config.plan([{ key: 'max', value: 3 }], { force: true });
  const { id } = await config.rollout([{ key: 'max', value: 3 }], { stages: [], force: true });
  await config.getRollout(id).then((checked) => checked?.done());
  const staged = await config.rollout([{ key: 'max', value: 4 }], { stages: [1], bakeMs: 3_600_000 });
  await expect.poll(() => staged.status()).toMatchObject({ phase: 'bake' });
  await cluster.admin('POST', `/v1/config/app/-/rollouts/${staged.id}/promote`, { force: true });
  const forced = (await cluster.audit()).filter(({ action }) => action === 'config.force');
  expect(forced.map(({ target, detail }) => `${target}: ${detail}`).sort()).toEqual([
    `app: revision ${revision}, by admin`,
    `app: roll-out ${id}, by admin`,
    `app: roll-out ${staged.id}, by admin`,
  ]);
});
