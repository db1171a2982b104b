import { it } from 'vitest';
import { expectKilled } from './run-mutants.js';

/** Two in one file, which shows that the runner takes a mutant out again. */
const SAMPLE = ['vote-for-a-shorter-log', 'vote-for-an-older-last-term'];

it('tests kill a sample of mutants', ({ signal }) =>
  expectKilled(
    SAMPLE.flatMap((id) => ['--only', id]),
    SAMPLE.length,
    signal,
  ));
