import type { TestCluster, TestClusterOptions } from '@latchkey/testing';
import { onTestFinished } from 'vitest';
import { startCluster } from '../../../../libs/testing/src/in-process-cluster.js';

/** A test cluster whose time moves only in `advanceTime`, so that a run is repeatable. It ends with the test. */
export async function startVirtualCluster(options: TestClusterOptions = { nodes: 1 }): Promise<TestCluster> {
  let seed = 1;
  const random = (): number => (seed = (seed * 16_807) % 2_147_483_647) / 2 ** 31;
  const cluster = await startCluster(options, { time: 'manual', random });
  onTestFinished(() => cluster.close());
  return cluster;
}
