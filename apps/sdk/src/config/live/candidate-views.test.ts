import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { CandidateViews } from './candidate-views.js';

/** The casts leave out the members that an adoption does not use. */
async function adoptedBeforeOpening() {
  const state = { revision: 1, historyEpoch: 0 };
  const candidate = { confirm: async () => undefined } as never;
  const value = { current: { candidates: [] }, offerOverlay: vi.fn<() => void>(), offerStored: vi.fn<() => void>() };
  const source = { read: async () => async () => state };
  const views = new CandidateViews({ source, value } as never, state as never);
  void views.adopt(candidate);
  await nextTurn();
  return { views, value, state, candidate };
}

describe('a candidate that is assigned before live() resolves', () => {
  it('is used only afterwards', async () => {
    const { views, value, state, candidate } = await adoptedBeforeOpening();
    expect(value.offerOverlay).not.toHaveBeenCalled();
    views.opened();
    await views.settled();
    expect(value.offerOverlay).toHaveBeenCalledExactlyOnceWith(state, { state, candidates: [candidate] });
  });

  it('is never used if its roll-out ends first', async () => {
    const { views, value, state, candidate } = await adoptedBeforeOpening();
    views.release(candidate);
    views.opened();
    await views.settled();
    expect(value.offerOverlay).not.toHaveBeenCalled();
    expect(value.offerStored).toHaveBeenCalledExactlyOnceWith(state, false);
  });
});
