import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { readClusterFile } from '../cluster/cluster-file.js';
import { neededPorts, planCluster, removeCluster, writeClusterFile, type PlanOptions } from './cluster-plan.js';
import { dataDirectory, postgresDirectory, type DataDirectory } from './data-directory.js';

const THREE: PlanOptions = { nodeCount: 3, storage: 'postgres', clientPort: 7301, peerPort: 7401 };

let data: DataDirectory;
beforeEach(() => {
  data = dataDirectory(scratchDirectory());
});

function startOnce(options: PlanOptions): void {
  const description = planCluster(data, options);
  for (const node of description.nodes) mkdirSync(postgresDirectory(data, node.id), { recursive: true });
  writeClusterFile(data, description);
}

describe('the cluster that `up` runs', () => {
  it('gives every node ports of its own, all on this machine', () => {
    const description = planCluster(data, THREE);
    expect(description.nodes.map((node) => [node.id, node.client.port, node.peerUrl])).toEqual([
      ['n1', 7301, 'http://127.0.0.1:7401'],
      ['n2', 7302, 'http://127.0.0.1:7402'],
      ['n3', 7303, 'http://127.0.0.1:7403'],
    ]);
    expect(neededPorts(description).map(({ port, option }) => `${option} ${port}`)).toEqual([
      '--client-port 7301',
      '--peer-port 7401',
      '--client-port 7302',
      '--peer-port 7402',
      '--client-port 7303',
      '--peer-port 7403',
    ]);
  });

  it('keeps a secret that nobody else may read', { tags: ['posix'] }, () => {
    planCluster(data, THREE);
    const { mode, size } = statSync(data.secretFile);
    expect(mode & 0o077).toBe(0);
    expect(size).toBeGreaterThan(32);
  });

  it('is the same cluster at the next start, with the settings that a person wrote into its file', () => {
    startOnce(THREE);
    const first = readClusterFile(data.clusterFile);
    writeClusterFile(data, { ...first, settings: { heartbeatMs: '50' } });
    const second = planCluster(data, { ...THREE, clientPort: 9301 });
    expect(second).toMatchObject({ clusterId: first.clusterId, settings: { heartbeatMs: '50' } });
    expect(second.nodes[0]?.client.port).toBe(9301);
  });

  it('is removed for a fresh one without touching what else lies in the directory', () => {
    startOnce(THREE);
    writeFileSync(join(data.root, 'package.json'), '{}');
    mkdirSync(join(data.root, '.git'));
    removeCluster(data);
    expect(readdirSync(data.root).toSorted()).toEqual(['.git', 'package.json']);
  });

  it('is another cluster in another directory', () => {
    const other = dataDirectory(join(data.root, 'other'));
    mkdirSync(other.root);
    expect(planCluster(data, THREE).clusterId).not.toBe(planCluster(other, THREE).clusterId);
  });

  it.each([1, 5])('refuses to run data of three nodes as %d', (nodeCount) => {
    startOnce(THREE);
    expect(() => planCluster(data, { ...THREE, nodeCount })).toThrow('holds a cluster of 3 nodes');
    expect(planCluster(data, { ...THREE, nodeCount, storage: 'memory' }).nodes).toHaveLength(nodeCount);
  });

  it.each([1, 2, 3])('still runs all three nodes after the database of n%d was lost or never made', (lost) => {
    startOnce(THREE);
    rmSync(postgresDirectory(data, `n${lost}`), { recursive: true });
    expect(planCluster(data, THREE).nodes).toHaveLength(3);
    expect(() => planCluster(data, { ...THREE, nodeCount: 2 })).toThrow('start it with --nodes 3');
  });

  it('is there again, with its settings, after a run without storage on the same directory', () => {
    startOnce(THREE);
    const first = readClusterFile(data.clusterFile);
    writeClusterFile(data, { ...first, settings: { heartbeatMs: '50' } });
    writeClusterFile(data, planCluster(data, { ...THREE, nodeCount: 1, storage: 'memory' }));
    expect(planCluster(data, THREE)).toMatchObject({ clusterId: first.clusterId, settings: { heartbeatMs: '50' } });
    expect(readClusterFile(data.clusterFile).nodes).toHaveLength(3);
  });

  it('counts the databases where the file is that of a run without storage', () => {
    writeClusterFile(data, planCluster(data, { ...THREE, nodeCount: 1, storage: 'memory' }));
    for (const id of ['n1', 'n2', 'n3']) mkdirSync(postgresDirectory(data, id), { recursive: true });
    expect(planCluster(data, THREE).nodes).toHaveLength(3);
    expect(() => planCluster(data, { ...THREE, nodeCount: 1 })).toThrow('start it with --nodes 3');
  });

  it('shows the line of a cluster file that a person broke', () => {
    writeFileSync(data.clusterFile, 'clusterId: a\nnodes: {');
    expect(() => planCluster(data, THREE)).toThrow(/cluster\.yaml:2/);
  });
});
