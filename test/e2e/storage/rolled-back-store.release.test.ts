// @module-tag posix
import { copyFileSync, cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { copyOf } from '../../support/copy-database.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { waitFor } from '../../support/wait-for.js';

const TIMEOUT_MS = 120_000;
const HISTORY_LOST_EXIT_CODE = 6;

/** Copies the store of a node as it is now. Returns a function that puts the copy in its place. */
type CopyStore = (cluster: ServerCluster, id: string) => Promise<() => Promise<void>>;

const copyDatabase: CopyStore = (cluster, id) => copyOf(cluster.databaseUrl(id));

const copyDirectory =
  (putBack: (copy: string, directory: string) => void): CopyStore =>
  async (cluster, id) => {
    const directory = cluster.dataDirectory(id);
    const copy = `${directory}-copy`;
    onTestFinished(() => rmSync(copy, { recursive: true, force: true }));
    cpSync(directory, copy, { recursive: true });
    return async () => putBack(copy, directory);
  };

const swapDirectory = copyDirectory((copy, directory) => {
  rmSync(directory, { recursive: true, force: true });
  renameSync(copy, directory);
});

const overwriteFiles = copyDirectory((copy, directory) => {
  for (const file of readdirSync(copy).filter((name) => /\.(mdb|segment)$/.test(name)))
    copyFileSync(join(copy, file), join(directory, file));
});

type Story = {
  copyStore: CopyStore;
  isCopyOfEarlierProcess?: boolean;
  isStoppedAtOnce?: boolean;
  isEmptiedFirst?: boolean;
};

async function phaseOf(cluster: ServerCluster, id: string): Promise<string> {
  return (await cluster.status(id)).phase;
}

/** n1 and n2 acknowledge a write that n3 lacks; n2 loses it while it runs; n2 and n3 then start without n1. */
async function loseWrite({
  copyStore,
  isCopyOfEarlierProcess = false,
  isStoppedAtOnce = false,
  isEmptiedFirst = false,
}: Story) {
  await using cluster = await ServerCluster.start({ storage: copyStore === copyDatabase ? 'postgres' : 'embedded' });
  await cluster.settled();
  await cluster.stop('n3');
  if (isCopyOfEarlierProcess) await cluster.stop('n2');
  else cluster.pauseNode('n2');
  const rollBack = await copyStore(cluster, 'n2');
  if (isCopyOfEarlierProcess) cluster.startNode('n2');
  else cluster.resumeNode('n2');
  const url = `${cluster.url('n1')}/v1/config/shop/acknowledged`;
  const put = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: '{"value":"kept"}' };
  await waitFor('a write', async () => ((await fetch(url, put)).ok ? true : null), TIMEOUT_MS);

  // Paused, because the system kills a process that reads a mapped file while it is being overwritten.
  cluster.pauseNode('n2');
  if (isEmptiedFirst) rmSync(cluster.dataDirectory('n2'), { recursive: true });
  else await rollBack();
  const exit = isStoppedAtOnce ? cluster.stop('n2') : cluster.ended('n2');
  cluster.resumeNode('n2');
  const exitCode = await exit;
  if (isEmptiedFirst) await rollBack();
  await cluster.stop('n1');
  cluster.startNode('n2');
  cluster.startNode('n3');
  const isDecided = (phase: string) => (['running', 'rejoining'].includes(phase) ? phase : null);
  const phase = await waitFor('n2 to start', async () => isDecided(await phaseOf(cluster, 'n2')), TIMEOUT_MS);
  if (phase === 'running') await cluster.leader();

  cluster.startNode('n1');
  await waitFor('n2 to rejoin', async () => ((await phaseOf(cluster, 'n2')) === 'running' ? true : null), TIMEOUT_MS);
  const read = await waitFor('a read', async () => {
    const response = await fetch(url.replace(cluster.url('n1'), cluster.url('n2')));
    return response.status < 500 ? response.text() : null;
  });
  expect({ exitCode, phase, read }).toEqual({
    exitCode: isStoppedAtOnce ? expect.any(Number) : HISTORY_LOST_EXIT_CODE,
    phase: 'rejoining',
    read: expect.stringContaining('kept'),
  });
}

describe('a store that is replaced by an older copy under a running node, FAILURE-MODES 32', () => {
  it.each([
    { name: 'a copy of this process' },
    { name: 'a copy that predates the process', isCopyOfEarlierProcess: true },
    { name: 'a stop before the next write', isStoppedAtOnce: true },
  ])('loses no write on Postgres: $name', { tags: ['postgres'] }, (story) =>
    loseWrite({ ...story, copyStore: copyDatabase }),
  );

  it.each([
    { name: 'another directory', copyStore: swapDirectory },
    { name: 'a copy that arrives after the exit', copyStore: swapDirectory, isEmptiedFirst: true },
    { name: 'overwritten files that predate the process', copyStore: overwriteFiles, isCopyOfEarlierProcess: true },
  ])('loses no write on the embedded store: $name', (story) => loseWrite(story));
});
