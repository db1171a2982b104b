import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { key, revision, type Key } from '../ids.js';
import { isRecord, type KeyVersion } from './key-history.js';
import { KeyIndex } from './key-index.js';
import { prefixRange } from './key-range.js';
import { emptyContent } from './key-space-content.js';
import { StoredRecord } from './stored-record.js';
import type { VersionStore } from './version-store.js';

const KEYS = [key('a'), key('b')];
const ALL = prefixRange('');
/** Revisions identify versions here. */
const idOf = (version: Pick<KeyVersion, 'modRevision'> | null | undefined): number => version?.modRevision ?? 0;

function versionOf(name: Key, at: number, isPut: boolean): KeyVersion {
  const common = { key: name, modRevision: revision(at), updatedAtMs: 0 };
  if (!isPut) return { ...common, content: null };
  return new StoredRecord({ ...common, content: 'v', createRevision: revision(1), version: 1, leaseId: null });
}

/** Forgets nothing, and searches all versions for each answer. */
class Model {
  readonly versions: KeyVersion[] = [];
  compacted = 0;

  recordAt(name: Key, at: number): KeyVersion | null {
    const found = this.versions.findLast((each) => each.key === name && each.modRevision <= at);
    return found !== undefined && isRecord(found) ? found : null;
  }

  history(name: Key, through = Infinity): KeyVersion[] {
    const first = this.recordAt(name, this.compacted);
    const isVisible = (each: KeyVersion): boolean => each === first || each.modRevision > this.compacted;
    return this.versions.filter((each) => each.key === name && each.modRevision <= through && isVisible(each));
  }
}

function expectReads(store: VersionStore, model: Model, now: number): void {
  const revisions = Array.from({ length: now - model.compacted + 1 }, (_, at) => model.compacted + at);
  const live = KEYS.filter((name) => model.recordAt(name, now) !== null);
  expect([store.liveKeys(ALL, 0), store.liveCount(ALL)]).toEqual([live, live.length]);
  for (const name of KEYS) {
    expect(store.current(name)).toBe(model.recordAt(name, now));
    expect(revisions.map((at) => idOf(store.recordAt(name, at)))).toEqual(
      revisions.map((at) => idOf(model.recordAt(name, at))),
    );
    expect(store.history(name, revision(model.compacted)).map(idOf)).toEqual(model.history(name, now).map(idOf));
  }
}

function compact(store: VersionStore, model: Model, at: number): void {
  const before = KEYS.flatMap((name) => model.history(name));
  model.compacted = Math.max(model.compacted, at);
  const dropped = KEYS.flatMap((name) => store.dropBefore(name, revision(model.compacted), Infinity));
  const kept = KEYS.flatMap((name) => model.history(name));
  expect(dropped.map(idOf)).toEqual(before.filter((each) => !kept.includes(each)).map(idOf));
}

function expectHeld(store: VersionStore, model: Model): void {
  for (const name of KEYS) {
    const [kept, all] = [model.history(name), model.versions.filter((each) => each.key === name)];
    expect(all.filter((each) => store.holds(each)).map(idOf)).toEqual(kept.map(idOf));
    expect(all.filter((each) => store.isOnly(each)).map(idOf)).toEqual(kept.length === 1 ? kept.map(idOf) : []);
    expect(store.oldest(name)).toBe(kept[0] ?? null);
  }
  expect(store.retained.versionCount).toBe(KEYS.flatMap((name) => model.history(name)).length);
}

it('a store of versions, and a frozen view of it, read as a list of all writes would', async () => {
  const step = fc.tuple(fc.constantFrom(...KEYS), fc.boolean(), fc.nat(6));
  const law = fc.property(fc.array(step, { minLength: 6, maxLength: 12 }), (steps) => {
    const [store, model] = [emptyContent(0).versions, new Model()];
    for (const [before, [name, deletes, compactedAgo]] of steps.entries()) {
      const [frozen, previous] = [store.freeze(revision(before)), store.current(name)];
      const version = versionOf(name, before + 1, previous === null || !deletes);
      store.append(version, previous);
      model.versions.push(version);
      expectReads(frozen, model, before);
      store.thaw();
      compact(store, model, before + 1 - compactedAgo);
      expectReads(store, model, before + 1);
      expectHeld(store, model);
    }
  });
  await fc.assert(law, { numRuns: 20 });
});

it('a thawed store thaws its index, which would otherwise keep every chunk that it has copied', () => {
  const [store, thaw] = [emptyContent(0).versions, vi.spyOn(KeyIndex.prototype, 'thaw')];
  store.freeze(revision(0));
  thaw.mockClear();
  store.thaw();
  expect(thaw).toHaveBeenCalledOnce();
});
