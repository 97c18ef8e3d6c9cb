import { EMPTY_BYTES, type NodeId, randomPick, TransientMap } from '@holdfast/io';
import {
  EMPTY_TRANSACTION_MESSAGE,
  encodeTransactionMessage,
  type ErrorCode,
  type Frame,
  FrameType,
  LARGE_TRANSACTION_VERSION,
  readTransactionMessage,
  type TransactionMessage,
  TransactionMessageKind,
} from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Peers } from '../../base/peers/peers.ts';
import { isLargeRequest } from './large-requests.ts';
import type { LocatedRange, RangeLocator } from './range-locator.ts';

/** A request to the leader of a range. */
export type RangeRequest = TransactionMessage & {
  readonly kind: Exclude<TransactionMessageKind, typeof TransactionMessageKind.answer>;
};

export type RangeAnswer = Pick<TransactionMessage, 'refusal' | 'revision' | 'resolution' | 'content'>;

export type Reply = (answer: RangeAnswer) => void;

/** Executes requests for ranges that this node may lead. */
export type RangeHandler = (request: RangeRequest, reply: Reply) => void;

/** A response can take this much longer than the request may, beyond two round trips: to the leader, and from it to a majority. In milliseconds. */
const GRACE_MS = 200;

interface PendingCall {
  readonly peer: NodeId;
  readonly endsAtMs: number;
  readonly reply: Reply;
}

export const DONE: RangeAnswer = { refusal: undefined, revision: 0, resolution: 0, content: EMPTY_BYTES };

/** A response without content. */
export function refusal(code: ErrorCode): RangeAnswer {
  return { ...EMPTY_TRANSACTION_MESSAGE, refusal: code };
}

/**
 * Requests to the leaders of other ranges, on this node or another one. Each is sent once and gets exactly one response:
 * that of the leader, or a refusal when the connection is lost or no response arrives in time. Then the request may have
 * had its effect.
 *
 * A follower forwards a request to its leader, for senders that are cut from the leader or know only a former one (ADR 0150).
 */
export class RangeRpc implements Service {
  readonly peerFrames = [
    [FrameType.transactionMessage, (from: NodeId, frame: Frame) => this.#received(from, frame)],
  ] as const;
  readonly #context: Pick<NodeContext, 'kernels' | 'clock' | 'random' | 'self'>;
  readonly #peers: Pick<Peers, 'sendFrame' | 'connected' | 'roundTripMs' | 'getProtocol'>;
  readonly #locator: RangeLocator;
  readonly #handler: RangeHandler;
  readonly #pending = new TransientMap<number, PendingCall>();
  #lastId: number;

  constructor(
    context: Pick<NodeContext, 'kernels' | 'clock' | 'random' | 'self'>,
    peers: Pick<Peers, 'sendFrame' | 'connected' | 'roundTripMs' | 'getProtocol'>,
    locator: RangeLocator,
    handler: RangeHandler,
  ) {
    this.#context = context;
    this.#peers = peers;
    this.#locator = locator;
    this.#handler = handler;
    // Random, because responses to requests from before a restart can still arrive.
    this.#lastId = context.random.nextU32();
  }

  /** The usual duration of a request that writes to the log of its range, in milliseconds. */
  get callMs(): number {
    return 2 * this.#peers.roundTripMs;
  }

  /** @param reply may be called before this returns */
  call(request: RangeRequest, reply: Reply): void {
    const range = this.#locator.locate(request.key);
    if (range?.replica?.isLeader === true) {
      this.#handler(request, reply);
      return;
    }
    const peer = range && this.#pickPeer(range);
    if (peer === undefined) {
      reply(refusal(range?.replica?.applier.failure === undefined ? 'HF_NOT_LEADER' : 'HF_RANGE_STOPPED'));
      return;
    }
    this.#callPeer(peer, request, reply);
  }

  #pickPeer({ leader, voters, replica }: LocatedRange): NodeId | undefined {
    if (leader !== 0 && this.#peers.connected(leader)) return leader;
    if (replica?.applier.failure !== undefined) return undefined;
    const others = voters.filter((node) => node !== this.#context.self.nodeId);
    const connected = others.filter((node) => this.#peers.connected(node));
    // A replica with all its links hears of a leader as soon as the others do.
    if (connected.length === 0 || (replica !== undefined && connected.length === others.length))
      return undefined;
    return randomPick(this.#context.random, connected);
  }

  #callPeer(peer: NodeId, request: RangeRequest, reply: Reply): void {
    if (this.#peers.getProtocol(peer) < LARGE_TRANSACTION_VERSION && isLargeRequest(request))
      return reply(refusal('HF_BATCH_TOO_LARGE'));
    this.#lastId = (this.#lastId + 1) % 2 ** 32;
    const id = this.#lastId;
    const endsAtMs = this.#context.clock.monotonicMs() + request.deadlineMs + GRACE_MS + this.callMs;
    this.#pending.set(id, { peer, endsAtMs, reply });
    if (!this.#send(peer, id, request)) this.#end(id, refusal('HF_NOT_LEADER'));
  }

  tick(): void {
    const nowMs = this.#context.clock.monotonicMs();
    for (const [id, { endsAtMs }] of this.#pending) {
      if (endsAtMs <= nowMs) this.#end(id, refusal('HF_TIMEOUT'));
    }
  }

  linkLost(peer: NodeId): void {
    for (const [id, call] of this.#pending) {
      if (call.peer === peer) this.#end(id, refusal('HF_CONNECTION_LOST'));
    }
  }

  #received(from: NodeId, { requestId, payload }: Frame): void {
    const message = readTransactionMessage(payload);
    if (message.kind === TransactionMessageKind.answer) {
      if (this.#pending.get(requestId)?.peer === from) this.#end(requestId, message);
      return;
    }
    const reply: Reply = (answer) => {
      // A lost response is noticed by the other node.
      this.#send(from, requestId, {
        ...EMPTY_TRANSACTION_MESSAGE,
        ...answer,
        kind: TransactionMessageKind.answer,
      });
    };
    // A former leader can only name one of a later term, so a request does not go in circles.
    const leader = this.#locator.locate(message.key)?.replica?.leader ?? 0;
    const isElsewhere = leader !== 0 && leader !== from && leader !== this.#context.self.nodeId;
    if (isElsewhere && this.#peers.connected(leader)) this.#callPeer(leader, message as RangeRequest, reply);
    else this.#handler(message as RangeRequest, reply);
  }

  #send(to: NodeId, id: number, message: TransactionMessage): boolean {
    const { kernels } = this.#context;
    return this.#peers.sendFrame(to, (version) => encodeTransactionMessage(kernels, version, id, message));
  }

  #end(id: number, answer: RangeAnswer): void {
    const call = this.#pending.get(id);
    if (call === undefined) return;
    this.#pending.delete(id);
    call.reply(answer);
  }
}
