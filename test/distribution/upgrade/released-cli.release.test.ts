import { it } from 'vitest';
import { isAtLeast } from '../releases.js';
import { playCliScript, scriptOf } from './cli-script.js';
import { buildOf, CURRENT_BUILD } from './program-builds.js';
import { RELEASES, OLDER_RELEASES } from './released-build.js';
import { expectOutputOf } from './recorded-output.js';

const { cli, node } = CURRENT_BUILD;

it.each(OLDER_RELEASES)('the CLI of $version prints the same on the current server', async (release) => {
  expectOutputOf(release, await playCliScript(scriptOf(release), { ...(await buildOf(release)), node }));
});

it.each(RELEASES.filter((release) => isAtLeast(release, '0.3.0')))(
  'the current CLI prints the same about an instance of $version',
  async (release) => {
    expectOutputOf(release, await playCliScript(scriptOf(release), { ...(await buildOf(release)), node, cli }));
  },
);
