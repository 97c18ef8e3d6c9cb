import type { NodeId, RangeId } from '@holdfast/io';
import type { RangeLoss } from '../../base/identity.ts';
import type { ReplayedReplica } from './replay-logs.ts';

/** What a stopped node has on its disk. It is plain JSON, so that the reports of several machines can be brought together. */
export interface DiskReport {
  readonly clusterId: string;
  readonly node: NodeId;
  /** See `DirectoryIdentity.isStale`. */
  readonly isStale: boolean;
  /** The log no longer has entries that the tree lacks. */
  readonly hasOldTree?: boolean;
  /** See `DirectoryIdentity.isRecovering`. */
  readonly isRecovering: boolean;
  /** See `DirectoryIdentity.losses`. */
  readonly losses: readonly RangeLoss[];
  /** The members according to its record of the cluster; empty if it has none. */
  readonly members: readonly NodeId[];
  /** The revision of that record. */
  readonly membersRevision: number;
  /** Nodes that an earlier recovery has given up. */
  readonly lostNodes: readonly NodeId[];
  /** The keyspaces in its tree and its log. */
  readonly keyspaces: readonly KeyspaceReport[];
  readonly replicas: readonly ReplicaReport[];
}

export interface KeyspaceReport {
  readonly id: number;
  readonly name: string;
  /** The nodes with a replica of a leaderless keyspace; absent for other keyspaces. */
  readonly leaderlessOn?: readonly NodeId[];
}

/** Tree keys in hexadecimal, which has the order of their bytes. The end is exclusive. */
export interface HexSpan {
  readonly start: string;
  readonly end: string;
}

/** A replica as it will be after the last entry of its log: see `ReplayedReplica`. */
export interface ReplicaReport extends HexSpan, Pick<ReplayedReplica, 'confs' | 'isStable' | 'isComplete'> {
  readonly range: RangeId;
  readonly generation: number;
  /** The position of that entry. */
  readonly term: number;
  readonly index: number;
  /** The range whose log creates this one, if nothing on the disk proves that the split was committed. */
  readonly parent?: RangeId | undefined;
  /** The time of the last write in its tree or its log, in milliseconds since 1970; 0 if there has been none. */
  readonly lastWriteMs: number;
}
