import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { ClusterDescription } from './cluster-description.js';
import { parseClusterFile, renderClusterFile } from './cluster-file.js';
import { environmentOfOneNode, findNode } from './node-environment.js';

const PATH = resolve('/etc/latchkey/cluster.yaml');

function twoNodes(storage: string, fields: object, hosts = ['a', 'b']): ClusterDescription {
  const nodes = hosts.map((host, at) => ({
    id: `n${at + 1}`,
    peerUrl: `http://${host}:${7401 + at}`,
    client: { port: 7301 + at },
    ...fields,
  }));
  return parseClusterFile(JSON.stringify({ clusterId: 'c', storage, nodes }), PATH);
}

describe('stores in a cluster file', () => {
  it('resolves dataDir against the folder of the file', () => {
    const cluster = twoNodes('embedded', { dataDir: 'data' });
    expect(environmentOfOneNode(cluster, findNode(cluster, 'n2'), {})).toMatchObject({
      LATCHKEY_STORAGE: 'embedded',
      LATCHKEY_DATA_DIR: resolve('/etc/latchkey/data'),
    });
    expect(parseClusterFile(renderClusterFile(cluster, PATH), PATH)).toEqual(cluster);
  });

  it('refuses a missing or shared dataDir', () => {
    const cluster = twoNodes('embedded', {});
    expect(() => environmentOfOneNode(cluster, findNode(cluster, 'n1'), {})).toThrow('give it a dataDir');
    expect(() => twoNodes('embedded', { dataDir: 'data' }, ['a', 'a'])).toThrow('the same dataDir');
  });

  it.each(['postgres://lk@/db?host=/run', 'postgres://%2Frun/db', 'host=localhost dbname=db', 'dbname=db'])(
    'takes %s as a different database on each machine',
    (databaseUrl) => {
      expect(twoNodes('postgres', { databaseUrl }).nodes).toHaveLength(2);
    },
  );

  it.each(['postgres:///db?host=shared', 'host=shared dbname=db'])('refuses %s for two nodes', (databaseUrl) => {
    expect(() => twoNodes('postgres', { databaseUrl })).toThrow('the same databaseUrl');
  });
});
