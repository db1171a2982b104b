import { mkdirSync, promises, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { SECRET_MASK } from '@latchkey/contracts';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../../test/support/scratch.js';
import { microtasksDone } from '../../../../../test/support/virtual-clock.js';
import * as optionWarnings from '../../options/option-warnings.js';
import { track } from '../../test-support/client-world.js';
import { openPromise } from '../../test-support/manual-requests.js';
import { LastKnownGoodFile } from './last-known-good.js';

const REAL = { ...promises };
const NOW_MS = Date.parse('2026-01-01T00:00:00.000Z');
const SCOPE = ['app', 'db'];
const HOST = { key: 'db/host', value: 'one', namespace: 'app' };
const PASSWORD = { key: 'db/password', value: 'correct-horse', namespace: 'app', secret: true } as const;
const STORED = { format: 1, scope: SCOPE, savedAt: '2025-12-31T23:59:53.000Z', revision: 5, settings: [HOST] };
const KEEPS_SECRETS = { reveal: true, lastKnownGoodSecrets: true };

const stateAt = (revision: number) => ({ revision, settings: [HOST] });
const warnings = () => vi.mocked(optionWarnings.warnOnce).mock.calls.map(([, message]) => message);

function fileOf(secrets = {}) {
  const path = join(scratchDirectory(), 'var', 'cache', 'db.json');
  const store = (content: unknown) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  };
  const stored = () => JSON.parse(readFileSync(path, 'utf8'));
  return { path, store, stored, file: new LastKnownGoodFile(path, SCOPE, secrets) };
}

beforeEach(() => {
  vi.useFakeTimers({ now: NOW_MS, toFake: ['Date'] });
  vi.spyOn(optionWarnings, 'warnOnce').mockReturnValue();
  vi.spyOn(promises, 'rename');
  vi.spyOn(promises, 'rm');
  // The tests see the request to flush, and need not wait for the disk.
  vi.spyOn(promises, 'writeFile').mockImplementation((path, data, options) =>
    REAL.writeFile(path, data, { ...Object(options), flush: false }),
  );
  syncBuiltinESMExports();
});

afterEach(() => {
  vi.useRealTimers().restoreAllMocks();
  syncBuiltinESMExports();
});

describe('saving the last good state', () => {
  it('makes the folders, and dates a stale state back', async () => {
    const { path, file, stored } = fileOf();
    await file.save(stateAt(5), 7_000);
    expect([stored(), readdirSync(dirname(path)), warnings()]).toEqual([STORED, ['db.json'], []]);
    await file.save(stateAt(6));
    expect(stored()).toMatchObject({ revision: 6, savedAt: new Date(NOW_MS).toISOString() });
  });

  it('lets only the owner read the file', { tags: ['posix'] }, async () => {
    const { path, file, store } = fileOf();
    store(STORED);
    await file.save(stateAt(6));
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it('replaces the file only with a flushed draft, which no other process writes to', async () => {
    const { path, file, stored } = fileOf();
    await Promise.all([file, new LastKnownGoodFile(path, SCOPE, {})].map((each) => each.save(stateAt(6))));
    const { calls } = vi.mocked(promises.writeFile).mock;
    expect(new Set([path, ...calls.map(([draft]) => draft)]).size).toBe(3);
    expect([calls[0]?.[2], stored(), warnings()]).toMatchObject([{ flush: true }, { revision: 6 }, []]);
  });

  it('writes one state at a time, and only the last of those that have waited', async () => {
    const { file, stored } = fileOf();
    const [reached, slow] = [openPromise(), openPromise()];
    vi.mocked(promises.rename).mockImplementationOnce(async (...paths) => {
      reached.resolve();
      await slow.promise;
      return REAL.rename(...paths);
    });
    const first = file.save(stateAt(1));
    await Promise.race([reached.promise, first]);
    const later = [2, 3].map((revision) => file.save(stateAt(revision)).then(() => stored().revision));
    const waiting = track(Promise.race([first, ...later]));
    await microtasksDone();
    expect(waiting.state).toBe('pending');
    slow.resolve();
    expect([await Promise.all(later), vi.mocked(promises.writeFile).mock.calls.length]).toEqual([[3, 3], 2]);
  });

  it.each([
    [Object.assign(new Error('full'), { code: 'ENOSPC' }), 'ENOSPC'],
    [new Error('odd'), 'Error: odd'],
    ['a text', 'a text'],
    [null, 'null'],
  ])('keeps the old file and no draft after a failure (%#), warns, and saves the next state', async (error, cause) => {
    const { path, file, store, stored } = fileOf();
    store(STORED);
    vi.mocked(promises.rename).mockRejectedValueOnce(error);
    await file.save(stateAt(6));
    expect([stored(), readdirSync(dirname(path))]).toEqual([STORED, ['db.json']]);
    expect(warnings()).toEqual([`cannot write the last-known-good file ${path}: ${cause}`]);
    await file.save(stateAt(7));
    expect(stored().revision).toBe(7);
  });

  it('does not reject if even the draft cannot be removed', async () => {
    const { file } = fileOf();
    for (const call of [promises.rename, promises.rm]) vi.mocked(call).mockRejectedValueOnce(new Error('read-only'));
    await expect(file.save(stateAt(6))).resolves.toBeUndefined();
  });

  it.each([
    [{}, SECRET_MASK],
    [{ reveal: true }, SECRET_MASK],
    [{ lastKnownGoodSecrets: true }, SECRET_MASK],
    [KEEPS_SECRETS, PASSWORD.value],
  ])('with %j stores a secret as %s', async (secrets, value) => {
    const { file, stored } = fileOf(secrets);
    await file.save({ revision: 5, settings: [HOST, PASSWORD] });
    expect(stored().settings).toEqual([HOST, { ...PASSWORD, value }]);
  });
});

describe('loading the last good state', () => {
  it('gives nothing, and no warning, before the first save', async () => {
    expect([await fileOf().file.load(), warnings()]).toEqual([null, []]);
  });

  it('gives its age, also after an editor has added a byte order mark', async () => {
    const { file, store } = fileOf();
    store(`\uFEFF${JSON.stringify(STORED)}\n`);
    expect(await file.load()).toEqual({ revision: 5, settings: [HOST], ageMs: 7_000, missingSecrets: [] });
  });

  it.each([
    ['history', { savedHistoryId: 'history' }],
    [null, {}],
  ])('gives the id of the history that it was saved in (%s)', async (historyId, expected) => {
    const { file, stored } = fileOf();
    await file.save(stateAt(5), 1, historyId);
    expect(await file.load()).toStrictEqual({ ...stateAt(5), ageMs: 1, missingSecrets: [], ...expected });
    expect('historyId' in stored()).toBe(historyId !== null);
  });

  it('never calls it current, even if the clock was set back', async () => {
    const { file, store } = fileOf();
    store({ ...STORED, savedAt: '2026-02-01T00:00:00.000Z' });
    expect(await file.load()).toMatchObject({ ageMs: 1 });
  });

  it.each([
    ['', 'SyntaxError'],
    [JSON.stringify(STORED).slice(0, -1), 'SyntaxError'],
    ['null', 'TypeError'],
    ...[
      { format: 2 },
      { savedAt: 'yesterday' },
      { revision: '5' },
      { settings: {} },
      { settings: [HOST, null] },
      { settings: [HOST, { value: 1 }] },
      { settings: [HOST, { key: 'db/port' }] },
    ].map((damage) => [JSON.stringify({ ...STORED, ...damage }), 'not a file of format 1']),
    [JSON.stringify({ ...STORED, scope: ['db', 'app'] }), 'other namespaces or another path'],
  ])('ignores a damaged or foreign file (%#), and says why', async (content, cause) => {
    const { file, store } = fileOf();
    store(content);
    expect([await file.load(), warnings()]).toEqual([null, [expect.stringContaining(cause)]]);
  });

  it('quotes no part of a secret, whichever character the file has lost', async () => {
    const { file, store } = fileOf(KEEPS_SECRETS);
    const text = JSON.stringify({ ...STORED, settings: [{ ...PASSWORD, value: '§§§§' }] });
    for (let at = 0; at < text.length; at += 1) {
      store(text.slice(0, at) + text.slice(at + 1));
      await file.load();
    }
    expect(warnings()).toContainEqual(expect.stringContaining('SyntaxError'));
    expect(warnings().filter((warning) => warning.includes('§'))).toEqual([]);
  });

  it('warns of a file that cannot be read', async () => {
    const { path, file } = fileOf();
    mkdirSync(path, { recursive: true });
    expect([await file.load(), warnings()]).toEqual([null, [`ignoring the last-known-good file ${path}: EISDIR`]]);
  });

  it.each([
    [{}, PASSWORD.value, SECRET_MASK],
    [{ reveal: true }, PASSWORD.value, null],
    [KEEPS_SECRETS, PASSWORD.value, PASSWORD.value],
    [KEEPS_SECRETS, SECRET_MASK, null],
  ])('with %j reads the stored secret %s as %s', async (secrets, stored, value) => {
    const { file, store } = fileOf(secrets);
    const plain = { ...HOST, value: SECRET_MASK };
    store({ ...STORED, settings: [plain, { ...PASSWORD, value: stored }] });
    expect(await file.load()).toMatchObject(
      value === null
        ? { settings: [plain, { ...PASSWORD, value: SECRET_MASK }], missingSecrets: [PASSWORD.key] }
        : { settings: [plain, { ...PASSWORD, value }], missingSecrets: [] },
    );
  });
});
