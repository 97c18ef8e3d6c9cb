export { type FaultName } from './faults.ts';
export { startTestCluster, type TestCluster, type TestClusterOptions } from './test-cluster.ts';
