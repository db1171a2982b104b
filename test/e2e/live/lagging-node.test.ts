import { operation, type Latchkey } from '@latchkey/sdk';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Proposer } from '../../../libs/node-service/src/cluster/log/proposer.js';
import { settingValuesOf } from '../../../libs/state-machine/src/config/schema-guard.js';
import { Fleet } from './fleet.js';
import { slowLinks } from './slow-links.js';

const [KEY, PLAIN] = ['config/app/db/password', 'hunter2'];

it.each<[string, (client: Latchkey) => Promise<unknown>]>([
  ['set', (client) => client.config('app').set('db/password', PLAIN)],
  ['set of its object', (client) => client.config('app').set('db', { password: PLAIN })],
  ['apply', (client) => client.config('app').apply([{ key: 'db/password', value: PLAIN }])],
  ['import', (client) => client.config('app').import(`db: {password: ${PLAIN}}`, { format: 'yaml' })],
  ['roll-out', (client) => client.config('app').rollout([{ key: 'db/password', value: PLAIN }], { stages: [] })],
  ['plan', (client) => client.config('app').plan([{ key: 'db/password', value: PLAIN }])],
  ['put', (client) => client.kv.put(KEY, PLAIN)],
  ['transaction', (client) => client.kv.txn().then(operation.put(KEY, PLAIN)).commit()],
  ['deletion of a range', (client) => client.kv.delete({ prefix: 'config/app/db/' })],
])('a node that lacks a new secret refuses a plain %s before it reaches the log', async (_name, write) => {
  const links = slowLinks();
  const fleet = await Fleet.start({ nodes: 3 });
  const { nodeIds, leaderId } = fleet.cluster;
  const follower = nodeIds.find((id) => id !== leaderId) ?? '';
  const [direct, lagging] = [await fleet.connectTo(leaderId ?? ''), await fleet.connectTo(follower)];
  const propose = vi.spyOn(Proposer.prototype, 'propose');
  onTestFinished(() => propose.mockRestore());
  links.hold((to) => to === follower);
  await fleet.finish(direct.config('app').set('db/password', 'hidden', { secret: true }));
  const writing = write(lagging).catch((error: unknown) => error);
  await fleet.pass();
  links.release();
  expect(await fleet.finish(writing)).toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('secret'),
  });
  const logged = propose.mock.calls
    .flatMap(([commands]) => commands)
    .flatMap((command) => settingValuesOf(command.type === 'schemaChecked' ? command.command : command));
  expect(logged.map(({ value }) => Buffer.from(value).toString())).toEqual([expect.stringMatching(/^latchkey:secret/)]);
});
