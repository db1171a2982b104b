import { expect, it, vi } from 'vitest';
import { CopyStory } from './copy-story.js';

const SEEDS = 150;
const STEPS = 12;

it('keeps the laws of tokens, locks, watches and clients through every kind of copy', () => {
  // Each refused clone is a warning of the SDK.
  const warning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const reached = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const story = new CopyStory(seed);
    for (let step = 0; step < STEPS; step += 1) expect(() => story.step(), `seed ${seed}, step ${step}`).not.toThrow();
    for (const event of story.reached) reached.add(event);
  }
  warning.mockRestore();
  const moves = ['run', 'server', 'tables'].flatMap((move) => [move, `${move}, lossy`]);
  const wanted = moves.flatMap((move) => [move, `${move}, under a standby`, `${move}, unseen`]);
  expect(reached).toEqual(new Set([...wanted, 'a takeover that the active process does not see']));
});
