// @module-tag posix
import { Agent } from 'node:http';
import { expect, it } from 'vitest';
import { startPair } from '../pair.js';
import { exchange } from './raw-http.js';

const WRITERS = 4;
const SIGNALS = ['SIGTERM', 'SIGKILL', 'SIGSTOP'] as const;

it.for(SIGNALS)(
  'HTTP clients of a standby lose at most the request under way at %s',
  { tags: ['postgres'] },
  async (signal) => {
    const { active, standby } = await startPair();
    const page = await exchange(`${standby.url}/ui/`);
    expect(page).toMatchObject({ status: 200, body: (await exchange(`${active.url}/ui/`)).body });
    const answers = Array.from({ length: WRITERS }, () => new Array<number | undefined>());
    const over = new AbortController();
    const writers = answers.map(async (statuses, writer) => {
      const options = { method: 'PUT', agent: new Agent({ keepAlive: true }) };
      while (!over.signal.aborted || statuses.at(-1) !== 200)
        statuses.push((await exchange(`${standby.url}/v1/kv/${writer}`, options, '{"value":"x"}')).status);
    });
    await expect.poll(() => answers.every(({ length }) => length > 1)).toBe(true);
    active.program.child.kill(signal);
    await standby.active();
    over.abort();
    await Promise.all(writers);
    for (const [writer, statuses] of answers.entries()) {
      const failures = statuses.filter((status) => status !== 200);
      expect(failures).toBeOneOf([[], [504]]);
      const version = Number(/"version":(\d+)/.exec((await exchange(`${standby.url}/v1/kv/${writer}`)).body)?.[1]);
      expect(version).toBeOneOf([statuses.length - failures.length, statuses.length]);
    }
    expect(standby.program.stderr).toBe('');
  },
);
