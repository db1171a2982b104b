import { mkdirSync, readFileSync, readdirSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { BoundedLog } from './bounded-log.js';

const MAX_BYTES = 10;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

let directory: string;
let path: string;
beforeEach(() => {
  directory = scratchDirectory();
  path = join(directory, 'node.log');
});

describe('a log file that must not fill the disk', () => {
  it('is set aside when it is full, and only one older file is kept', () => {
    const log = new BoundedLog(path, MAX_BYTES);
    for (const text of ['aaaaaaaa', 'bbbbbbbb', 'cccccccc', 'dd']) log.write(bytes(text));
    log.close();
    expect(readdirSync(directory).toSorted()).toEqual(['node.log', 'node.log.1']);
    expect(readFileSync(`${path}.1`, 'utf8')).toBe('bbbbbbbb');
    expect(readFileSync(path, 'utf8')).toBe('ccccccccdd');
  });

  it('loses lines, and nothing worse, while it cannot be set aside', () => {
    const log = new BoundedLog(path, MAX_BYTES);
    log.write(bytes('aaaaaaaa'));
    // As good as a full disk: nothing can take the place of a directory.
    mkdirSync(`${path}.1`);
    log.write(bytes('lost lost'));
    rmdirSync(`${path}.1`);
    log.write(bytes('bbbbbbbb'));
    log.close();
    expect(readFileSync(`${path}.1`, 'utf8')).toBe('aaaaaaaa');
    expect(readFileSync(path, 'utf8')).toBe('bbbbbbbb');
  });

  it('goes on where an earlier run ended', () => {
    new BoundedLog(path, MAX_BYTES).write(bytes('earlier '));
    const log = new BoundedLog(path, MAX_BYTES);
    log.write(bytes('later'));
    log.close();
    log.write(bytes('after its end'));
    expect(readFileSync(`${path}.1`, 'utf8')).toBe('earlier ');
    expect(readFileSync(path, 'utf8')).toBe('later');
  });
});
