import { type KeyspaceId, type NodeId, TransientMap } from '@holdfast/io';
import {
  encodeLeaderlessRequest,
  type Frame,
  type LeaderlessKind,
  readLeaderlessAnswer,
} from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { Peers } from '../../base/peers/peers.ts';

/** A replica that takes longer counts as away, in milliseconds. It may still do what was requested. */
const ANSWER_MS_MAX = 2_000;

/** The content of the response; undefined: there is none. */
type Done = (content: Uint8Array | undefined) => void;

interface Unanswered {
  readonly node: NodeId;
  readonly sinceMs: number;
  readonly done: Done;
}

/** Requests of this node to the other replicas of leaderless keyspaces. */
export class ReplicaRequests {
  readonly #context: Pick<NodeContext, 'clock' | 'kernels'>;
  readonly #peers: Pick<Peers, 'sendFrame' | 'connected'>;
  /** Oldest first. */
  readonly #unanswered = new TransientMap<number, Unanswered>();
  #id = 0;

  constructor(
    context: Pick<NodeContext, 'clock' | 'kernels'>,
    peers: Pick<Peers, 'sendFrame' | 'connected'>,
  ) {
    this.#context = context;
    this.#peers = peers;
  }

  canReach(node: NodeId): boolean {
    return this.#peers.connected(node);
  }

  /** Calls `done` exactly once, later or at once. */
  send(node: NodeId, kind: LeaderlessKind, keyspace: KeyspaceId, content: Uint8Array, done: Done): void {
    const id = (this.#id = (this.#id % 0xffff_ffff) + 1);
    const { clock, kernels } = this.#context;
    this.#unanswered.set(id, { node, sinceMs: clock.monotonicMs(), done });
    const isSent =
      this.canReach(node) &&
      this.#peers.sendFrame(node, (version) =>
        encodeLeaderlessRequest(kernels, version, { id, kind, keyspace, content }),
      );
    if (!isSent) this.#end(id, undefined);
  }

  /** @throws ProtocolError */
  answered(from: NodeId, frame: Frame): void {
    const { id, refusal, content } = readLeaderlessAnswer(frame);
    if (this.#unanswered.get(id)?.node !== from) return;
    this.#end(id, refusal === undefined ? content : undefined);
  }

  lost(node: NodeId): void {
    for (const [id, request] of this.#unanswered) if (request.node === node) this.#end(id, undefined);
  }

  tick(): void {
    const nowMs = this.#context.clock.monotonicMs();
    for (const [id, { sinceMs }] of this.#unanswered) {
      if (nowMs - sinceMs < ANSWER_MS_MAX) return;
      this.#end(id, undefined);
    }
  }

  #end(id: number, content: Uint8Array | undefined): void {
    const request = this.#unanswered.get(id);
    this.#unanswered.delete(id);
    request?.done(content);
  }
}
