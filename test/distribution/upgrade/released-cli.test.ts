import { expect, it } from 'vitest';
import { narrowInGate, outsideGate } from '../../support/gate.js';
import { isAtLeast, isPrevious } from '../releases.js';
import { playCliScript, scriptOf, type Transcript } from './cli-script.js';
import { buildOf, CURRENT_BUILD } from './program-builds.js';
import { readRecord } from './records.js';
import { RELEASES, type Release } from './released-build.js';

const { cli, node } = CURRENT_BUILD;
/** Releases with the same script share one run of the current CLI. */
const played = new Map<object, Transcript>();

/** The record is what the released CLI printed on the released server. Added fields pass. */
function expectOutputOf({ version }: Release, transcript: Transcript): void {
  const recorded = readRecord<Transcript>(`cli-${version}.json`);
  expect(Object.keys(transcript), 'the script has changed; run npm run record:releases').toEqual(Object.keys(recorded));
  expect(transcript).toMatchObject(recorded);
}

it.each(RELEASES)('the current CLI prints what that of $version did', async (release) => {
  const script = scriptOf(release);
  const transcript = played.get(script) ?? (await playCliScript(script, CURRENT_BUILD));
  played.set(script, transcript);
  expectOutputOf(release, transcript);
});

it.each(narrowInGate(RELEASES, isPrevious))(
  'the CLI of $version prints the same on the current server',
  async (release) => {
    expectOutputOf(release, await playCliScript(scriptOf(release), { ...(await buildOf(release)), node }));
  },
);

it.each(outsideGate(RELEASES.filter((release) => isAtLeast(release, '0.3.0'))))(
  'the current CLI prints the same about an instance of $version',
  async (release) => {
    expectOutputOf(release, await playCliScript(scriptOf(release), { ...(await buildOf(release)), node, cli }));
  },
);
