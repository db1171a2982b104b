import { expect, it } from 'vitest';
import { Comparison, type Finding } from './comparison.js';
import { calls, changeOf, hasMask, importsPlaceholder, lostSecrets, onlyCreates } from './evidence.js';
import { generate } from './generate.js';
import { THIS_BUILD } from './side.js';
import { isUnexplained, sweep } from './sweep.js';

/** As many as the test of the previous release runs, which would therefore have found these breaks. */
const SEEDS = 200;
const MAX_SHRUNK_CALLS = 5;

const losesSecret = (finding: Finding): boolean => lostSecrets(finding).includes(finding.path[1] ?? '');
const BREAKS: Readonly<Record<string, (finding: Finding) => boolean>> = {
  'an imported export replaces a secret': (each) =>
    losesSecret(each) && importsPlaceholder(each) && !calls(each, /strict|depth/),
  'ifRevision: 0 replaces a secret': (each) => losesSecret(each) && onlyCreates(each) && !calls(each, /strict/),
  'strict replaces a secret': (each) => losesSecret(each) && calls(each, /strict/),
  'depth replaces a secret': (each) => losesSecret(each) && calls(each, /depth/),
  "diff masks another tenant's value, and does not say so": (each) =>
    each.call.name.endsWith('.diff') &&
    hasMask(each.newer) &&
    /^tenants\/\d+\/webhook$/.test(String(changeOf(each, 'newer')?.['key'])),
};

it('finds and shrinks the breaks of secrets between 0.4.0 and 0.5.0, which no reason excuses', async () => {
  const builds = { older: '0.4.0', newer: '0.5.0', client: '0.5.0' };
  await using comparison = await Comparison.start(builds);
  const missing = new Map(Object.entries(BREAKS));
  for (let seed = 1; seed <= SEEDS && missing.size > 0; seed += 1) {
    const findings = await comparison.run(generate(seed));
    for (const [name, isBreak] of missing) {
      const isWanted = (finding: Finding): boolean => isBreak(finding) && isUnexplained(builds, finding);
      const found = findings.find(isWanted);
      if (found === undefined) continue;
      const shrunk = await comparison.shrink(found, isWanted);
      console.log(`// Seed ${seed}: ${name}\n${comparison.reproduction(shrunk)}`);
      expect(shrunk.program.length).toBeLessThanOrEqual(MAX_SHRUNK_CALLS);
      missing.delete(name);
    }
  }
  expect([...missing.keys()]).toEqual([]);
});

it.each(['0.4.0', '0.5.0', '0.6.0', '0.7.0', '0.8.0'])(
  'finds only the listed differences between %s and this build',
  async (older) => {
    expect(await sweep({ older, newer: THIS_BUILD, client: THIS_BUILD }, SEEDS)).toEqual([]);
  },
);
