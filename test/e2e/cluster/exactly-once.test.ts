import { connect } from '@latchkey/sdk';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../libs/raft/src/random-source.js';
import { PATIENT_CLIENT } from '../../support/stalls.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { ServerCluster } from '../../support/server-cluster.js';

const PUTS = 300;
const SEED = 20_261_120;
/** Of the pieces of data that come back from the nodes. */
const LOST_REPLY_SHARE = 0.1;

describe('exactly once', () => {
  it('puts once for each call although replies are lost and repeated through other nodes', async () => {
    await using cluster = await ServerCluster.start({ storage: 'memory' });
    const wires = await Promise.all(cluster.ids.map((id) => TcpProxy.to(cluster.clientPort(id))));
    const client = await connect({ endpoints: wires.map(({ url }) => url), ...PATIENT_CLIENT });
    const random = seededRandom(SEED, 'lost replies');
    for (const wire of wires) wire.loseReplies(() => random() < LOST_REPLY_SHARE);
    try {
      for (let count = 0; count < PUTS; count += 1) await client.kv.put('counter', String(count));
    } finally {
      for (const wire of wires) wire.pass();
    }
    const counter = await client.kv.get('counter');
    expect(counter?.version).toBe(PUTS);
    expect(counter?.text()).toBe(String(PUTS - 1));
    // Without losses this would have tested nothing.
    expect(wires.reduce((sum, { lostReplies }) => sum + lostReplies, 0)).toBeGreaterThan(PUTS * LOST_REPLY_SHARE * 0.5);
    await client.close();
    for (const wire of wires) await wire[Symbol.asyncDispose]();
  });
});
