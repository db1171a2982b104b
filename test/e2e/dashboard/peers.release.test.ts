// @module-tag chromium
import { expect, it, onTestFinished } from 'vitest';
import { TestAuthority, tlsVariables } from '../../support/certificates.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { Dashboard, useChromium } from './dashboard.js';

useChromium();

it('shows https:// for peers that were stored with http://, once they require TLS', async () => {
  const authority = await TestAuthority.create();
  onTestFinished(() => authority.remove());
  await using cluster = await ServerCluster.start({ storage: 'embedded' });
  const expectPeers = async (scheme: string): Promise<void> => {
    await cluster.leader();
    const ui = await Dashboard.open(`${cluster.url('n1')}/ui/`);
    const rowOf = (id: string): RegExp =>
      new RegExp(`^${id} \\| \\w+ \\| (healthy|warning).* ${scheme}://${new URL(cluster.peerUrl(id)).host}$`);
    await ui.expectRows('Members', cluster.ids.map(rowOf));
    await ui.page.close();
  };
  const restartWith = async (mode: string): Promise<void> => {
    await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
    for (const id of cluster.ids)
      cluster.startNode(id, { settings: tlsVariables('PEER', await authority.node(id), mode) });
  };

  await expectPeers('http');
  await restartWith('optional');
  await expectPeers('http');
  await restartWith('required');
  await expectPeers('https');
  expect(await (await fetch(cluster.peerUrl('n2'))).text()).toContain('requires TLS');
});
