export { bootstrapRanges, DEFAULT_KEYSPACE, DEFAULT_SPLITS, META_RANGE } from './range/bootstrap.ts';
export { decodeHardStates } from './log/hard-state-format.ts';
export { LogRecordType, readEntriesRecord } from './log/log-records.ts';
export { expandRecord } from './log/record-compression.ts';
export type { NodeActivity } from './control/activity/activity.ts';
export type { Member } from './base/member-list.ts';
export type { DataCall } from './base/peers/data-call.ts';
export {
  type DirectoryIdentity,
  ExpelledError,
  IDENTITY_FILE,
  IdentityError,
  readIdentity,
} from './base/identity.ts';
export { DATA_LAYOUT } from './node/data-layout.ts';
export { Node } from './node/node.ts';
export type { NodeOptions } from './base/node-options.ts';
export type { NodeStatus, RangeStatus } from './node/status.ts';
export { ANSWER_STEPS, type AnsweredCall, type NodeObserver } from './base/observer.ts';
export { PlantedError, STORE_BUGGIFY_POINTS, type StoreBuggifyPoint } from './base/buggify.ts';
export { readExpiry } from './base/stored-value.ts';
export {
  dataKey,
  isDataKey,
  decodeKeyspaceId,
  keyspaceOfPrefix,
  TREE_PREFIX_BYTES,
  decodeUserKey,
} from './base/tree-keys.ts';
export { SESSIONS_MAX, STRANGERS_MAX } from './base/peers/sessions.ts';
export { DEFAULT_SETTINGS, type NodeSettings, TICK_MS } from './base/settings.ts';
export type { DiskReport } from './node/unsafe-recovery/disk-report.ts';
export { planRecovery, RecoveryError, type RecoveryPlan } from './node/unsafe-recovery/plan-recovery.ts';
export { applyRecovery, inspectDisk, type StoppedNodeOptions } from './node/unsafe-recovery/stopped-node.ts';
export { DiskStalledError } from './control/liveness/disk-stall-monitor.ts';
