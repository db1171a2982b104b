import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { Injectable } from '@nestjs/common';
import { wireError } from '@latchkey/node-service';

/** Where the built dashboard may be: relative to a chunk of the bundle, and to this file as `nest build` emits it. */
const FOLDERS = ['../ui/', '../../../../../bundle/ui/'].map((path) => new URL(path, import.meta.url));
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

type DashboardFile = { readonly contentType: string; readonly plain: Buffer; readonly gzipped: Buffer };

/** The built dashboard, read and compressed at the first request. A requested name never reaches the file system. */
@Injectable()
export class DashboardFiles {
  private files: Promise<ReadonlyMap<string, DashboardFile>> | null = null;

  /** @throws WireError NOT_FOUND */
  async get(name: string): Promise<DashboardFile> {
    this.files ??= load().catch((error: unknown) => {
      this.files = null;
      throw error;
    });
    const file = (await this.files).get(name);
    if (file === undefined) throw wireError('NOT_FOUND', 'no such file');
    return file;
  }
}

async function load(): Promise<ReadonlyMap<string, DashboardFile>> {
  const folder = FOLDERS.find((candidate) => existsSync(candidate));
  if (folder === undefined)
    throw wireError('NOT_FOUND', 'this build has no dashboard; run "npm run build" without SKIP_DASHBOARD');
  const files = new Map<string, DashboardFile>();
  for (const name of await readdir(folder)) {
    const contentType = CONTENT_TYPES[extname(name)];
    if (contentType === undefined) continue;
    const plain = await readFile(new URL(name, folder));
    files.set(name, { contentType, plain, gzipped: await promisify(gzip)(plain) });
  }
  return files;
}
