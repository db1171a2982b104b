import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { createLoggers } from '../../../apps/server/src/logging/part-logger.js';
import { startNode } from '../../../apps/server/src/application/node-process.js';
import { readSettings } from '../../../apps/server/src/settings/read-settings.js';
import { bootId } from '../../../libs/storage-lmdb/src/identity/boot-id.js';
import { chances } from '../../support/chances.js';
import { queryOnce } from '../../support/postgres.js';
import { PostgresServer, runPostgresTool } from '../../support/replicated-postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { waitFor } from '../../support/wait-for.js';

vi.mock('../../../libs/storage-lmdb/src/identity/boot-id.js', { spy: true });

type Variables = Readonly<Record<string, string>>;

/** Far more than these tests write, and far less than a jump. */
const SMALL_STEP = 1_000;
const MOVES = ['restart', 'save', 'replace', 'overwrite'] as const;

/** Runs a node with default settings, and returns the revision of a write, which is what a token would be. */
async function serve(variables: Variables, beforeWrite?: () => void): Promise<number> {
  const settings = readSettings({ LATCHKEY_CLIENT_PORT: '0', LATCHKEY_LOG_LEVEL: 'silent', ...variables });
  const node = await startNode(settings, createLoggers({ nodeId: 'n1', levels: settings.logLevels }), {
    onFailed: (error) => expect.fail(String(error)),
    onRemoved: () => undefined,
  });
  const write = (): Promise<number> =>
    waitFor('a write', async () => {
      const { ok } = await fetch(`${node.url}/v1/kv/key`, { method: 'PUT', body: '{"value":"a"}' });
      return ok ? node.clusterNode.state.reader.revision : null;
    });
  try {
    if (beforeWrite !== undefined) await write().then(beforeWrite);
    return await write();
  } finally {
    await node.stop();
  }
}

describe('the only node of a cluster', () => {
  it.each([1, 2])(
    'repeats no token on copies of its directory, and makes no jump at a restart (seed %i)',
    async (seed) => {
      const [root, below] = [scratchDirectory(), chances(seed)];
      const data = join(root, 'data');
      const variables = { LATCHKEY_STORAGE: 'embedded', LATCHKEY_DATA_DIR: data };
      const saved: string[] = [];
      let last = await serve(variables);
      const moves = ['save', ...MOVES.toSorted(() => below(3) - 1), 'restart', 'overwrite'];
      for (const move of moves) {
        const isCopy = move === 'replace' || move === 'overwrite';
        if (move === 'save')
          cpSync(data, join(root, String(saved.push(String(saved.length + 1)))), { recursive: true });
        if (move === 'replace') rmSync(data, { recursive: true });
        // As `rsync --inplace --delete` does. Newer segments beside an older head are refused as damage.
        if (move === 'overwrite')
          for (const name of readdirSync(data)) if (name.endsWith('.segment')) rmSync(join(data, name));
        if (isCopy)
          cpSync(join(root, saved[below(saved.length)] ?? ''), data, { recursive: true, preserveTimestamps: true });
        const token = await serve(variables);
        expect(token, moves.join()).toBeGreaterThan(last);
        expect(token - last > SMALL_STEP, moves.join()).toBe(isCopy);
        last = token;
      }
    },
  );

  it('repeats no token after a move to a copy of its directory and back', async () => {
    const [original, copy] = [scratchDirectory(), scratchDirectory()];
    await serve({ LATCHKEY_STORAGE: 'embedded', LATCHKEY_DATA_DIR: original });
    cpSync(original, copy, { recursive: true });
    let last = 0;
    for (const directory of [copy, original, copy]) {
      const token = await serve({ LATCHKEY_STORAGE: 'embedded', LATCHKEY_DATA_DIR: directory });
      expect(token).toBeGreaterThan(last);
      last = token;
    }
  });

  it('repeats no token on a snapshot from the middle of its last run', async () => {
    const [data, snapshot] = [scratchDirectory(), scratchDirectory()];
    const variables = { LATCHKEY_STORAGE: 'embedded', LATCHKEY_DATA_DIR: data };
    const last = await serve(variables, () => cpSync(data, snapshot, { recursive: true }));
    // A snapshot keeps the change time of the mark, so that file is left alone.
    const isData = (name: string): boolean => !name.startsWith('origin-');
    for (const name of readdirSync(data).filter(isData)) rmSync(join(data, name));
    for (const name of readdirSync(snapshot).filter(isData)) cpSync(join(snapshot, name), join(data, name));
    const token = await serve(variables);
    expect(token).toBeGreaterThan(last);
    expect((await serve(variables)) - token).toBeLessThan(SMALL_STEP);
  });

  it('jumps once on another machine, where its disk may be a snapshot', async () => {
    const variables = { LATCHKEY_STORAGE: 'embedded', LATCHKEY_DATA_DIR: scratchDirectory() };
    const before = await serve(variables);
    vi.mocked(bootId).mockReturnValue('another machine');
    const moved = await serve(variables);
    expect(moved - before).toBeGreaterThan(SMALL_STEP);
    expect((await serve(variables)) - moved).toBeLessThan(SMALL_STEP);
  });

  it('repeats no token on a restored dump, with or without its origin', { tags: ['postgres'] }, async () => {
    await using server = await PostgresServer.start();
    const variables = { LATCHKEY_DATABASE_URL: server.url };
    const path = join(scratchDirectory(), 'dump');
    await serve(variables);
    await runPostgresTool('pg_dump', '--format=custom', '--no-sync', '--schema=latchkey', '-f', path, server.url);
    await queryOnce(server.url, 'DROP TABLE latchkey.origin');
    let last = await serve(variables);
    expect(last).toBeLessThan(SMALL_STEP);
    for (const isFromRelease1 of [false, true]) {
      await queryOnce(server.url, 'DROP SCHEMA latchkey CASCADE');
      await runPostgresTool('pg_restore', '-d', server.url, path);
      if (isFromRelease1) await queryOnce(server.url, 'DROP TABLE latchkey.origin');
      const token = await serve(variables);
      expect(token).toBeGreaterThan(last);
      last = await serve(variables);
      expect(last - token).toBeLessThan(SMALL_STEP);
    }
  });

  it("repeats no token on a copy of the server's files", { tags: ['postgres'] }, async () => {
    await using original = await PostgresServer.start();
    await serve({ LATCHKEY_DATABASE_URL: original.url });
    const files = await original.baseBackup();
    const last = await serve({ LATCHKEY_DATABASE_URL: original.url });
    await using copy = await PostgresServer.startOn(files);
    expect(await serve({ LATCHKEY_DATABASE_URL: copy.url })).toBeGreaterThan(last);
  });
});
