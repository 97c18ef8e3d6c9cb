import type { NodeId } from '@holdfast/io';
import { MessageKind } from '@holdfast/raft';
import { type Frame, FrameType, readRaftBatch } from '@holdfast/wire';
import type { NodeLog } from '../log/node-log.ts';
import type { NodeContext } from '../base/node-context.ts';
import type { Service } from '../base/service.ts';
import type { Snapshots } from './snapshot/snapshots.ts';
import type { ReplicaFactory } from './replica-factory.ts';
import type { Ranges } from './ranges.ts';

/** Receives the Raft messages of other nodes and passes them to their ranges. */
export class RaftMessages implements Service {
  readonly peerFrames = [
    [FrameType.raftBatch, (from: NodeId, frame: Frame) => this.#receive(from, frame.payload)],
  ] as const;
  readonly #context: Pick<NodeContext, 'life' | 'self' | 'settings'>;
  readonly #replicaFactory: Pick<ReplicaFactory, 'early'>;
  readonly #log: Pick<NodeLog, 'takes'>;
  readonly #ranges: Ranges;
  readonly #snapshots: Snapshots;

  constructor(
    context: Pick<NodeContext, 'life' | 'self' | 'settings'>,
    log: Pick<NodeLog, 'takes'>,
    ranges: Ranges,
    snapshots: Snapshots,
    replicaFactory: Pick<ReplicaFactory, 'early'>,
  ) {
    this.#context = context;
    this.#replicaFactory = replicaFactory;
    this.#log = log;
    this.#ranges = ranges;
    this.#snapshots = snapshots;
  }

  #receive(from: NodeId, batch: Uint8Array): void {
    for (const message of readRaftBatch(batch, from, this.#context.self.nodeId)) {
      if (this.#context.life.isOver) return;
      const replica = this.#ranges.get(message.group);
      if (replica === undefined) {
        this.#replicaFactory.early(message);
        continue;
      }
      // Messages for which the log has no space are dropped like lost ones.
      if (message.entries.length > 0 && !this.#log.takes(message.entries)) continue;
      if (replica.applier.failure !== undefined) {
        // A stopped replica cannot compact its log. It will get a snapshot instead.
        if (message.entries.length > 0 && replica.log.bytes > this.#context.settings.logBytesMax) continue;
        if (message.kind === MessageKind.preVoteRequest)
          replica.noteCandidate(message.logTerm, message.index);
      }
      // Raft learns of a snapshot only after its installation. A rejection until then would make the leader send it again.
      const isAheadOfLog = message.kind === MessageKind.appendRequest && message.index > replica.raft.last;
      if (isAheadOfLog && this.#snapshots.isPending(replica)) continue;
      if (message.kind === MessageKind.snapshotRequest) this.#snapshots.announced(replica, message);
      else this.#ranges.step(replica, message);
    }
  }
}
