import { it } from 'vitest';
import { playCliScript, scriptOf, type Transcript } from './cli-script.js';
import { buildOf, CURRENT_BUILD } from './program-builds.js';
import { RELEASES, PREVIOUS_RELEASE } from './released-build.js';
import { expectOutputOf } from './recorded-output.js';

const { node } = CURRENT_BUILD;
/** Releases with the same script share one run of the current CLI. */
const played = new Map<object, Transcript>();

it.each(RELEASES)('the current CLI prints what that of $version did', async (release) => {
  const script = scriptOf(release);
  const transcript = played.get(script) ?? (await playCliScript(script, CURRENT_BUILD));
  played.set(script, transcript);
  expectOutputOf(release, transcript);
});

it.each([PREVIOUS_RELEASE])('the CLI of $version prints the same on the current server', async (release) => {
  expectOutputOf(release, await playCliScript(scriptOf(release), { ...(await buildOf(release)), node }));
});
