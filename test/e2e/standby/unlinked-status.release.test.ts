import { expect, it } from 'vitest';
import { withOneCluster } from '../../../apps/cli/src/client/one-cluster.js';
import type { HttpOptions } from '../../../apps/cli/src/client/http-client.js';
import { run } from '../../support/cli.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { clientOf, PairProcess } from './pair.js';

const statusAt = async ({ url }: PairProcess) => (await (await fetch(`${url}/v1/status`)).json()) as object;

it('finishes a deploy without a private network that waits for /v1/status', { tags: ['postgres'] }, async () => {
  const { url } = await createManagedDatabase();
  await using wall = await TcpProxy.to((await freePorts(1))[0]);
  wall.close();
  const settings = { LATCHKEY_ADVERTISE_ADDRESS: `127.0.0.1:${wall.port}` };
  const old = await PairProcess.start(url, settings);
  await using balancer = await TcpProxy.to(old.port);
  await using client = await clientOf({ url: `http://127.0.0.1:${balancer.port}` });
  const held = await client.lock('job').acquire();
  const next = await PairProcess.launch(url, settings);
  await expect.poll(() => next.statusOf('/v1/status')).toBe(200);

  const status = await statusAt(next);
  expect(status).toMatchObject({ role: 'leader', leaderId: 'n1', phase: 'starting', revision: 0, historyId: null });
  expect([...Object.keys(status), 'standby']).toEqual(Object.keys(await statusAt(old)));
  const shown = await run(['status', '--endpoints', next.url]);
  expect(shown).toMatchObject({ code: 0, stdout: expect.stringContaining('waiting') });
  const both: HttpOptions = { endpoints: [next.url, old.url], timeoutMs: 10_000 };
  await expect(withOneCluster(both, { note: () => undefined }).admit?.(next.url)).rejects.toThrow('does not serve yet');
  expect(next.takeovers).toBe(0);

  balancer.moveTo(next.port);
  await old.program.stop();
  await expect.poll(() => statusAt(next)).toMatchObject({ phase: 'running', revision: held.fencingToken });
  await client.kv.put('key', 'value');
  held.assertHeld();
});
