export { createTestCluster } from './in-process-cluster.js';
export type { TestCluster, TestClusterOptions } from './test-cluster.js';
