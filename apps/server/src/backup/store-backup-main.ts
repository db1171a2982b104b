// The process behind `latchkey backup --from-store`. Its argument is the file to write, and its environment names the store.
// It prints `StoreFindings` as JSON, or the reason for a failure on stderr.
import 'reflect-metadata';
import { open, writeFile } from 'node:fs/promises';
import { VERSION } from '@latchkey/node-service';
import { messageOf } from '@latchkey/text';
import { openStoppedStore } from '../adapters/adapters.js';
import { backUpStore } from './store-backup.js';

const PRIVATE_FILE = 0o600;

try {
  const [path = ''] = process.argv.slice(2);
  const { LATCHKEY_DATA_DIR: dataDir = '', LATCHKEY_DATABASE_URL: databaseUrl = '' } = process.env;
  const store = await openStoppedStore({ dataDir, databaseUrl });
  try {
    const origin = { createdAt: new Date().toISOString(), programVersion: VERSION };
    const { findings, chunks } = await backUpStore(store, origin);
    const file = await open(path, 'w', PRIVATE_FILE);
    await writeFile(file, chunks);
    await file.sync();
    await file.close();
    process.stdout.write(`${JSON.stringify(findings)}\n`);
  } finally {
    await store.close();
  }
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`);
  process.exitCode = 1;
}
