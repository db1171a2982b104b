import { expect, it, vi } from 'vitest';
import { CopyStory } from './test-support/copy-story.js';

const SEEDS = 80;
const STEPS = 12;

it('keeps the laws of tokens, locks, watches and clients through every kind of copy', async () => {
  // Each refused clone is a warning of the SDK.
  const warning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const reached = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const story = new CopyStory(seed);
    await expect(story.run(STEPS), `seed ${seed}`).resolves.toBeUndefined();
    for (const event of story.reached) reached.add(event);
  }
  warning.mockRestore();
  const moves = ['run', 'server', 'tables'].flatMap((move) => [move, `${move}, lossy`]);
  const wanted = moves.flatMap((move) => [move, `${move}, under a standby`, `${move}, unseen`]);
  expect(reached).toEqual(
    new Set([...wanted, 'a takeover that the active process does not see', 'an owner that goes on']),
  );
});
