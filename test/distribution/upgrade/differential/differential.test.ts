import { describe, expect, it } from 'vitest';
import { RELEASE } from '../released-build.js';
import { Call } from './call.js';
import { Comparison } from './comparison.js';
import { THIS_BUILD } from './side.js';
import { sweep } from './sweep.js';

const SEEDS = 200;
const SEEDS_WITH_OLDER_CLIENT = 40;

describe(`generated programs, on ${RELEASE.version} and this build`, () => {
  it('differ for the listed reasons, and for no other', async () => {
    expect(await sweep({ node: THIS_BUILD, client: THIS_BUILD }, SEEDS), 'reasons that match nothing').toEqual([]);
  });

  it('differ for no other reason if only the node is upgraded', async () => {
    await sweep({ node: THIS_BUILD, client: RELEASE }, SEEDS_WITH_OLDER_CLIENT);
  });
});

it('finds a planted difference, and shrinks its program to the one call that shows it', async () => {
  const settings = { LATCHKEY_MAX_VALUE_BYTES: '2048' };
  await using comparison = await Comparison.start({ node: RELEASE, client: RELEASE, settings });
  const large = new Call('kv.put', 'large', 'x'.repeat(4_096));
  const [finding = expect.unreachable()] = await comparison.run([new Call('app.set', 'a', 1), large]);
  expect((await comparison.shrink(finding, () => true)).program).toEqual([large]);
});
