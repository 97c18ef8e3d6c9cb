export {
  HybridClock,
  REVISION_EPOCH_MS,
  revisionOfWallMs,
  REVISIONS_PER_MS,
  wallMsOfRevision,
} from './time/hybrid-clock.ts';
export { bootstrapRanges, DEFAULT_KEYSPACE, DEFAULT_SPLITS, META_RANGE } from './membership/bootstrap.ts';
export { decodeHardStates } from './log/hard-state-format.ts';
export { LogRecordType, readEntriesRecord } from './log/log-records.ts';
export { expandRecord } from './log/record-compression.ts';
export type { KeyHeat, NodeActivity } from './activity/activity.ts';
export type { Member } from './membership/roster.ts';
export type { DataCall } from './request/data-call.ts';
export { type DirectoryIdentity, ExpelledError, IdentityError, readIdentity } from './membership/identity.ts';
export { Node } from './node/node.ts';
export type { NodeOptions } from './node/node-options.ts';
export type { NodeState, NodeStatus, RangeStatus } from './monitoring/status.ts';
export { ANSWER_STEPS, type AnsweredCall, type NodeObserver } from './monitoring/observer.ts';
export { PlantedError, STORE_BUGGIFY_POINTS, type StoreBuggifyPoint } from './faults/buggify.ts';
export type { StoreCanary } from './faults/canary.ts';
export { expiryOf } from './command/stored-value.ts';
export {
  dataKey,
  isDataKey,
  keyspaceOf,
  keyspaceOfPrefix,
  TREE_PREFIX_BYTES,
  userKeyOf,
} from './tree-keys.ts';
export { SESSIONS_MAX, STRANGERS_MAX } from './peers/sessions.ts';
export { DEFAULT_SETTINGS, type NodeSettings, TICK_MS } from './node/settings.ts';
export type { DiskReport } from './unsafe-recovery/disk-report.ts';
export {
  planRecovery,
  type RangeOutcome,
  RecoveryError,
  type RecoveryPlan,
} from './unsafe-recovery/plan-recovery.ts';
export { applyRecovery, inspectDisk, type StoppedNodeOptions } from './unsafe-recovery/stopped-node.ts';
