import { describe, expect, it } from 'vitest';
import { PREVIOUS_RELEASE } from '../released-build.js';
import { THIS_BUILD } from './side.js';
import { sweep } from './sweep.js';

const SEEDS = 200;
const SEEDS_WITH_OLDER_CLIENT = 40;
const older = process.env['DIFFERENTIAL_OLDER'] || PREVIOUS_RELEASE.version;
const newer = process.env['DIFFERENTIAL_NEWER'] || THIS_BUILD;

describe(`generated programs, on ${older} and ${newer}`, () => {
  it('differ for the listed reasons, and for no other', async () => {
    expect(await sweep({ older, newer, client: newer }, SEEDS), 'reasons that match nothing').toEqual([]);
  });

  it('differ for no other reason if only the node is upgraded', async () => {
    await sweep({ older, newer, client: older }, SEEDS_WITH_OLDER_CLIENT);
  });
});
