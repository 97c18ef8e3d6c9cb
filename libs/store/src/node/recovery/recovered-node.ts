import type { RangeId } from '@holdfast/io';
import type { NodeLog } from '../../log/node-log.ts';
import type { RecoveredGroup } from '../../log/recovered-group.ts';
import type { IdentityFile } from '../../base/identity.ts';
import type { MemberList } from '../../base/member-list.ts';
import type { Replica } from '../../range/replica.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { NodeOptions } from '../../base/node-options.ts';
import type { ReplicaParts } from '../../range/open-replica.ts';
import type { Services } from '../../base/services.ts';
import type { OpenOperations } from '../../base/monitored-disk.ts';

/** The recovered state of a node, from which its services are built. */
export interface RecoveredNode {
  readonly options: NodeOptions;
  readonly diskOperations: OpenOperations;
  readonly context: NodeContext;
  /** Still empty. */
  readonly services: Services;
  readonly identity: IdentityFile;
  readonly log: NodeLog;
  readonly replicaParts: ReplicaParts;
  readonly replicas: ReadonlyMap<RangeId, Replica>;
  /** See `OpenedReplicas`. */
  readonly unborn: ReadonlyMap<RangeId, RecoveredGroup>;
  readonly memberList: MemberList;
  /** Releases the lock on the directory. */
  readonly release: () => Promise<void>;
}
