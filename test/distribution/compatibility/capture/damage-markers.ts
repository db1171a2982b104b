import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Client } from 'pg';
import { logIndex, nodeId, term } from '@latchkey/raft';
import type { ConfirmedPosition } from '@latchkey/replica';
import type { WitnessFile } from '../../../../apps/server/src/copies/witness-file.js';
import { withStores, type StoreKind, type StorePlace } from '../build-stores.js';
import { copyStore, type Files, type RunningNode } from './capture-data.js';

/** The arguments of a `WitnessFile`, and the name and text that they gave. */
export type StoredWitness = {
  readonly address: ConstructorParameters<typeof WitnessFile>[0];
  readonly position: ConfirmedPosition;
  readonly name: string;
  readonly text: string;
};

/** An empty store of each kind that is marked as lost, and the file that a node keeps outside a failed store. */
export async function captureDamageMarkers(release: string, [node]: readonly RunningNode[]): Promise<Files> {
  if (node?.databaseUrl === undefined) throw new Error('the damage markers need a node on Postgres');
  const { databaseUrl, directory } = node;
  const files: Files = {};
  const mark = async (kind: StoreKind, place: StorePlace): Promise<void> => {
    await withStores(release, kind, place, ({ identity }) => identity.markLost('corrupt'));
    Object.assign(files, copyStore(`lost-${kind}`, place));
  };
  await mark('postgres', { databaseUrl: await siblingDatabase(databaseUrl) });
  for (const kind of ['embedded', 'key-value'] as const) {
    const dataDir = join(directory, kind);
    mkdirSync(dataDir, { recursive: true });
    await mark(kind, { dataDir });
  }
  return { ...files, 'witness.json': await captureWitness(release, join(directory, 'state')) };
}

async function captureWitness(release: string, stateHome: string): Promise<StoredWitness> {
  const released = await import(pathToFileURL(join(release, 'apps/server/src/copies/witness-file.ts')).href);
  const address = {
    clusterId: 'shop',
    nodeId: nodeId('n1'),
    clientPort: 7301,
    peerPort: 7401,
    dataDir: '/var/lib/latchkey',
  };
  const position = { storeId: 'a-store', term: term(3), keptIndex: logIndex(42) };
  process.env['XDG_STATE_HOME'] = stateHome;
  new released.WitnessFile(address, { info: () => undefined }).write(position);
  const [name = ''] = readdirSync(join(stateHome, 'latchkey'));
  return { address, position, name, text: readFileSync(join(stateHome, 'latchkey', name), 'utf8') };
}

async function siblingDatabase(databaseUrl: string): Promise<string> {
  const client = new Client(databaseUrl);
  await client.connect();
  await client.query('CREATE DATABASE lost');
  await client.end();
  return new URL('/lost', databaseUrl).href;
}
