export { Coverage } from './checkers/violation.ts';
export { CLUSTER_ID, StoreCluster, type StoreClusterOptions } from './cluster/store-cluster.ts';
export type { Server } from './cluster/server.ts';
export type { PlainHttp } from './model/clients/session.ts';
export { ModelTest } from './model/model-test.ts';
export { SECTOR_BYTES } from './world/disk-inode.ts';
export {
  type CrashOptions,
  type DiskFaultName,
  type DiskFaults,
  type DiskOperation,
  type DiskOperationKind,
  type DiskTimer,
  noDiskFaults,
  PowerLoss,
  type SimDiskOptions,
} from './world/disk-options.ts';
export { type CrashExploration, type CrashPoint, exploreCrashes } from './world/explore-crashes.ts';
export type { Environment, Machine } from './world/machine.ts';
export { Scheduler } from './world/scheduler.ts';
export { runLengthCodec } from './world/run-length-codec.ts';
export { SimDisk, ssdDelayMs } from './world/sim-disk.ts';
