export { RAFT_BUGGIFY_POINTS, type RaftBuggifyPoint } from './buggify.ts';
export {
  type ConfChange,
  type ConfChangeStep,
  type ConfChangeTransition,
  decodeConfChange,
  encodeConfChange,
  LEAVE_JOINT,
} from './conf-change.ts';
export type { RaftConfig } from './config.ts';
export { changeConfiguration, createConfState, isJoint } from './configuration.ts';
export { LostEntriesError } from './log.ts';
export {
  type ConfState,
  type Entry,
  EntryKind,
  type HardState,
  type Message,
  MessageKind,
  type SnapshotMeta,
} from './message.ts';
export { Raft } from './raft.ts';
export type { LogStorage, Ready, ReadState, Role } from './ready.ts';
export type { RaftStatus } from './status.ts';
