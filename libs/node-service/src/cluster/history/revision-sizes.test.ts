import { revision, type ApplyResult } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { keyOfText } from '../../wire/key-text.js';
import { RevisionSizes } from './revision-sizes.js';

const KEY = keyOfText('a');
const MAX_BYTES = 10_000;
/** Beside key and value. */
const VERSION_BYTES = 250;

const record = (at: number, valueBytes: number) => ({
  key: KEY,
  value: new Uint8Array(valueBytes),
  createRevision: revision(at),
  modRevision: revision(at),
  version: 1,
  leaseId: null,
  updatedAtMs: 0,
});

/** One put, which takes `bytes` in all. */
function put(at: number, bytes: number): Pick<ApplyResult, 'revisions'> {
  const events = [{ type: 'put', record: record(at, bytes - KEY.length - VERSION_BYTES), previous: null } as const];
  return { revisions: [{ revision: revision(at), proposedAtMs: 0, events }] };
}

describe('the size of history', () => {
  it('is no excess while it is within the limit', () => {
    const sizes = new RevisionSizes(MAX_BYTES);
    for (let at = 1; at <= 10; at += 1) sizes.note(put(at, 1_000));
    expect(sizes.latestExcess()).toBeNull();
  });

  it('is an excess up to the last revision behind which the limit is reached', () => {
    const sizes = new RevisionSizes(MAX_BYTES);
    for (let at = 1; at <= 25; at += 1) sizes.note(put(at, 1_000));
    expect(sizes.latestExcess()).toBe(15);
  });

  it('of one value that is larger than the limit leaves only that', () => {
    const sizes = new RevisionSizes(MAX_BYTES);
    sizes.note(put(1, 1_000));
    sizes.note(put(2, 50_000));
    expect(sizes.latestExcess()).toBe(1);
  });

  it('counts each of many small versions of one revision, and deletions', () => {
    const sizes = new RevisionSizes(MAX_BYTES);
    for (const at of [1, 2, 3]) {
      const deletion = { type: 'delete', key: KEY, modRevision: revision(at), previous: record(at, 0) } as const;
      const events = Array.from({ length: MAX_BYTES / VERSION_BYTES }, () => deletion);
      sizes.note({ revisions: [{ revision: revision(at), proposedAtMs: 0, events }] });
    }
    expect(sizes.latestExcess()).toBe(2);
  });

  it('is not changed by an entry that writes nothing', () => {
    const sizes = new RevisionSizes(MAX_BYTES);
    sizes.note(put(1, 1_000));
    sizes.note({ revisions: [] });
    expect(sizes.latestExcess()).toBeNull();
  });
});
