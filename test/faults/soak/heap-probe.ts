// Loaded with `--expose-gc --import <this file>?folder=…&everyMs=…`. Keeps `<folder>/<pid>.json` up to date.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';

const MEBIBYTE = 2 ** 20;
const query = new URL(import.meta.url).searchParams;
const file = join(query.get('folder') ?? '', `${process.pid}.json`);

function write(): void {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  const levels = {
    'heap MiB': heapUsed / MEBIBYTE,
    'external MiB': external / MEBIBYTE,
    handles: process.getActiveResourcesInfo().length,
  };
  writeFileSync(`${file}.new`, JSON.stringify(levels));
  renameSync(`${file}.new`, file);
}

// Worker threads inherit the flags.
if (isMainThread) setInterval(write, Number(query.get('everyMs'))).unref();
