// Each way in which the file of a later release can differ, through each command that reads a backup.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { BackupEncoder, readBackup, verifyBackup, type BackupRow } from '@latchkey/backup';
import { VERSION } from '@latchkey/node-service';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SECTIONS } from '../../../libs/state-machine/src/rows/state-rows.js';
import { Fixtures } from '../../distribution/compatibility/fixture.js';
import { callCli } from '../../support/in-process-cli.js';
import { run } from '../../support/cli.js';
import { scratchDirectory } from '../../support/scratch.js';

const LATER = '12.0.0';
const ORIGINAL = new Fixtures('0.5.0').path('cluster.backup');
const { header } = await verifyBackup(createReadStream(ORIGINAL));
const ROWS: BackupRow[] = [];
for await (const part of readBackup(createReadStream(ORIGINAL))) if (part.type === 'rows') ROWS.push(...part.rows);

function encoded(rows: readonly BackupRow[], programVersion: string = LATER): Buffer {
  const encoder = new BackupEncoder();
  return Buffer.concat([encoder.begin({ ...header, programVersion }), ...encoder.rows(rows), encoder.end()]);
}

const changed = (section: number, change: (value: Uint8Array) => Uint8Array): BackupRow[] =>
  ROWS.map(({ key, value }) => ({ key, value: key[0] === section ? change(Uint8Array.from(value)) : value }));
const OTHER_LAYOUT = changed(SECTIONS.settingVersions, (value) => Buffer.concat([Buffer.of(255, 255), value]));

/** The prefix and the header frame, which every version keeps, and then bytes in an unknown layout. */
function ofVersion(version: number): Buffer {
  const file = encoded(ROWS);
  const end = 17 + file.readUInt32BE(13);
  file.writeUInt32BE(version, 8);
  file.writeUInt32BE(crc32(file.subarray(0, end)), end);
  return Buffer.concat([file.subarray(0, end + 4), createHash('sha512').update('rows').digest()]);
}

function saved(bytes: Uint8Array): string {
  const path = join(scratchDirectory(), 'backup');
  writeFileSync(path, bytes);
  return path;
}

async function restore(bytes: Uint8Array) {
  const dataDir = join(scratchDirectory(), 'n1');
  const node = ['--node-id', 'n1', '--cluster-id', 'new', '--peers', 'n1=http://127.0.0.1:7401'];
  return run(['restore', saved(bytes), ...node, '--storage', 'embedded', '--data-dir', dataDir]);
}

/** `latchkey backup`, from a node that sends these bytes. */
async function download(bytes: Uint8Array) {
  const server = createServer((request, response) => response.end(request.url === '/v1/backup' ? bytes : '{}'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const path = join(scratchDirectory(), 'backup');
  const ended = await callCli([`http://127.0.0.1:${(server.address() as AddressInfo).port}`], ['backup', path]);
  expect(existsSync(path) && readFileSync(path).equals(bytes)).toBe(ended.code === 0);
  return ended;
}

const offline = (...words: string[]) => callCli(['http://127.0.0.1:1'], words);
const CHECKS = Object.entries({
  'backup --verify': (bytes: Uint8Array) => offline('backup', '--verify', saved(bytes)),
  'restore --dry-run': (bytes: Uint8Array) => offline('restore', '--dry-run', saved(bytes)),
  backup: download,
});

describe.each([...CHECKS, ['restore', restore] as const])('%s', (_name, read) => {
  it('calls a later version of the file newer', async () => {
    const { code, stderr } = await read(ofVersion(2));
    expect([code, stderr]).toEqual([1, expect.stringMatching(/is newer than this release.*version 2.*12\.0\.0/)]);
    expect(stderr).not.toContain('damaged');
  });

  it.each([
    ['a flipped bit in its version', Uint8Array.from(encoded(ROWS)).with(11, 3)],
    ['later rows, and a missing end', encoded(changed(SECTIONS.meta, (value) => value.with(0, 3))).subarray(0, -1)],
  ])('calls a file with %s damaged', async (_damage, bytes) => {
    expect(await read(bytes)).toMatchObject({ code: 1, stderr: expect.stringContaining('is damaged') });
  });
});

it.each(CHECKS)('%s accepts an intact file of a later release, and says that it is newer', async (_name, read) => {
  expect(await read(encoded(OTHER_LAYOUT, `${LATER}\u001b[2J`))).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^latchkey: warning: the backup was made by Latchkey 12\.0\.0, which is newer/),
  });
  for (const version of ['0.5.0', VERSION.replace(/\d+$/, '99')])
    expect(await read(encoded(ROWS, version))).toMatchObject({ code: 0, stderr: '' });
});

describe('restore', () => {
  const next = CURRENT_BEHAVIOUR + 1;
  it.each([
    ['format 4', changed(SECTIONS.meta, (value) => value.with(0, 4)), VERSION],
    [`cluster version ${next}`, changed(SECTIONS.cluster, (value) => value.with(0, next)), VERSION],
    ['unknown section 200', [...ROWS, { key: Uint8Array.of(200), value: Uint8Array.of(1) }], VERSION],
    ['cannot read its rows', OTHER_LAYOUT, LATER],
  ])('calls later rows newer: %s', async (reason, rows, version) => {
    const { code, stderr } = await restore(encoded(rows, version));
    expect([code, stderr]).toEqual([1, expect.stringMatching(`the backup is newer than this release: .*${reason}`)]);
    expect(stderr).not.toContain('damaged');
  });

  it('calls unreadable rows of its own release damaged', async () => {
    expect((await restore(encoded(OTHER_LAYOUT, VERSION))).stderr).toContain('is damaged: invalid state rows');
  });

  it('takes the file of a later release that was held at a known cluster version', async () => {
    expect(await restore(encoded(ROWS))).toMatchObject({ code: 0 });
  });
});
