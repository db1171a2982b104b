import { expect } from 'vitest';
import { testPages } from './pages.js';

testPages('start', {
  'docs/start/tutorial.md': async (run) => {
    for (const name of ['3', '1']) await run.terminal(name).signal('SIGINT');
    expect(run.terminal('3').output()).not.toContain('Error');
    expect(run.terminal('1').output()).toContain('stopped; the data is kept');
  },
});
