import { expect } from 'vitest';
import type { Transcript } from './cli-script.js';
import { readRecord } from './records.js';
import type { Release } from './released-build.js';

/** The record is what the released CLI printed on the released server. Added fields pass. */
export function expectOutputOf({ version }: Release, transcript: Transcript): void {
  const recorded = readRecord<Transcript>(`cli-${version}.json`);
  expect(Object.keys(transcript), 'the script has changed; run npm run record:releases').toEqual(Object.keys(recorded));
  expect(transcript).toMatchObject(recorded);
}
