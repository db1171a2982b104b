import { environmentNumber } from '../../../support/environment-number.js';
import { Comparison, type Builds, type Finding } from './comparison.js';
import { generate } from './generate.js';
import { REASONS } from './reasons.js';

const IS_CHOSEN = Object.keys(process.env).some((name) => name.startsWith('DIFFERENTIAL_'));

export const isUnexplained = ({ older }: Builds, finding: Finding): boolean =>
  !(REASONS[older] ?? []).some(({ matches }) => matches(finding));

/**
 * Runs the programs of consecutive seeds. Returns the reasons that no difference needed, unless variables chose the sweep.
 * @throws Error with a short program, at the first difference without a reason
 */
export async function sweep(builds: Builds, seedCount: number): Promise<readonly string[]> {
  const first = environmentNumber('DIFFERENTIAL_SEED', 1);
  const end = first + environmentNumber('DIFFERENTIAL_SEEDS', process.env['DIFFERENTIAL_SEED'] ? 1 : seedCount);
  if (end <= first) throw new RangeError('DIFFERENTIAL_SEEDS must be at least 1');
  const isWanted = (finding: Finding): boolean => isUnexplained(builds, finding);
  let unused = IS_CHOSEN ? [] : (REASONS[builds.older] ?? []);
  await using comparison = await Comparison.start(builds);
  for (let seed = first; seed < end; seed += 1) {
    const findings = await comparison.run(generate(seed));
    const found = findings.find(isWanted);
    if (found !== undefined) {
      const program = comparison.reproduction(await comparison.shrink(found, isWanted));
      throw new Error(`DIFFERENTIAL_SEED=${seed} gives a difference that reasons.ts does not list:\n\n${program}\n`);
    }
    unused = unused.filter(({ matches }) => !findings.some(matches));
  }
  return unused.map(({ why }) => why);
}
