import { expect, it } from 'vitest';
import { shellWord } from '../output/shell-word.js';
import { humanReport } from './up-report.js';

it('names this program by its path in every hint', () => {
  let text = '';
  humanReport((line) => (text += line)).ready({
    nodes: [],
    view: { leaderId: null, nodes: new Map() },
    tookMs: 1,
    dataRoot: 'data',
    storage: 'embedded',
    onDefaultPorts: true,
    credentials: { caFile: undefined, tokenFile: undefined },
  });
  const hints = /another terminal:\n(.+?)\n\n/s.exec(text)?.[1]?.split('\n') ?? expect.fail(text);
  for (const hint of hints) expect(hint).toContain(`  node ${shellWord(String(process.argv[1]))} `);
});
