import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Latchkey } from '../latchkey.js';
import { ClientWorld, NODE_1, NODE_2, track } from '../test-support/client-world.js';
import { SURVEY_INTERVAL_MS, SURVEY_PATIENCE_MS } from './endpoint-survey.js';

const REFUSAL = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('belong to different clusters') };
/** Less than the time after which a silent endpoint counts as failed. */
const PROMPT_MS = 800;

/** Each node serves the history with that id, or is `silent` or `down`. */
function worldOf(...nodes: readonly string[]): ClientWorld {
  const world = new ClientWorld();
  for (const [index, endpoint] of world.endpoints.entries()) {
    const kind = nodes[index] ?? 'a';
    const node = world.cluster.node(endpoint);
    if (kind === 'silent' || kind === 'down') node.state = kind;
    else [node.historyId, world.cluster.leader] = [kind, endpoint];
  }
  return world;
}

it('starts promptly if the endpoints that respond serve one cluster, and is refused otherwise', async () => {
  const layouts = fc.array(fc.constantFrom('a', 'b', 'silent', 'down'), { minLength: 3, maxLength: 3 });
  await fc.assert(
    fc.property(layouts, async (nodes) => {
      const clusterCount = (['a', 'b'] as const).filter((each) => nodes.includes(each)).length;
      fc.pre(clusterCount > 0);
      const world = worldOf(...nodes);
      const opening = world.finish(world.makeCore().open(), PROMPT_MS);
      await (clusterCount === 1 ? opening : expect(opening).rejects.toMatchObject(REFUSAL));
    }),
    { seed: 1, numRuns: 150 },
  );
});

it('sends no write before a slower endpoint has responded, also without waitForCluster', async () => {
  const world = worldOf('a', 'silent', 'a');
  const core = world.makeCore(undefined, { waitForCluster: false });
  await core.open();
  const acquired = track(new Latchkey(core).lock('a').acquire());
  await world.clock.advance(SURVEY_PATIENCE_MS / 2);
  expect(acquired.state).toBe('pending');
  wake(world, 'b');
  await world.clock.advance(100);
  expect(acquired).toMatchObject({ state: 'rejected', value: REFUSAL });
});

it('refuses calls after a late response of another cluster, until that cluster is gone', async () => {
  const world = worldOf('a', 'silent', 'a');
  const core = world.makeCore();
  await world.finish(core.open(), PROMPT_MS);
  const client = new Latchkey(core);
  wake(world, 'b');
  await world.clock.advance(2.5 * SURVEY_INTERVAL_MS);
  await expect(world.finish(client.lock('a').acquire())).rejects.toMatchObject(REFUSAL);
  world.cluster.kill(NODE_2);
  await world.clock.advance(SURVEY_INTERVAL_MS);
  await world.finish(client.kv.put('k', 'v'), 1_000);
});

it('leaves no connection behind after a refusal', async () => {
  const world = worldOf('a', 'silent', 'b');
  await expect(world.finish(world.makeCore().open(), PROMPT_MS)).rejects.toMatchObject({
    message: expect.not.stringContaining(NODE_1),
    details: { endpoints: expect.stringContaining(`${NODE_1} has the history a`) },
  });
  await world.clock.advance(2 * SURVEY_INTERVAL_MS);
  expect(world.endpoints.map((each) => world.cluster.node(each).connections.size)).toEqual([0, 0, 0]);
});

function wake(world: ClientWorld, historyId: string): void {
  const node = Object.assign(world.cluster.node(NODE_2), { state: 'up', historyId });
  for (const connection of node.connections) connection.accept();
}
