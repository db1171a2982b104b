import { environmentNumber } from '../../../support/environment-number.js';
import { Comparison, type Finding } from './comparison.js';
import { generate } from './generate.js';
import { REASONS } from './reasons.js';
import type { Setup } from './side.js';

const IS_CHOSEN = Object.keys(process.env).some((name) => name.startsWith('DIFFERENTIAL_'));

const isUnexplained = (finding: Finding): boolean => !REASONS.some(({ matches }) => matches(finding));

/**
 * Runs the programs of consecutive seeds. Returns the reasons that no difference needed, unless variables chose the sweep.
 * @throws Error with a short program, at the first difference without a reason
 */
export async function sweep(newer: Setup, seedCount: number): Promise<readonly string[]> {
  const first = environmentNumber('DIFFERENTIAL_SEED', 1);
  const end = first + environmentNumber('DIFFERENTIAL_SEEDS', process.env['DIFFERENTIAL_SEED'] ? 1 : seedCount);
  if (end <= first) throw new RangeError('DIFFERENTIAL_SEEDS must be at least 1');
  let unused = IS_CHOSEN ? [] : REASONS;
  await using comparison = await Comparison.start(newer);
  for (let seed = first; seed < end; seed += 1) {
    const findings = await comparison.run(generate(seed));
    const found = findings.find(isUnexplained);
    if (found !== undefined) {
      const program = comparison.reproduction(await comparison.shrink(found, isUnexplained));
      throw new Error(`DIFFERENTIAL_SEED=${seed} gives a difference that reasons.ts does not list:\n\n${program}\n`);
    }
    unused = unused.filter(({ matches }) => !findings.some(matches));
  }
  return unused.map(({ why }) => why);
}
