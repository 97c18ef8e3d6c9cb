import { type NodeId, type RangeId, rangeId, utf8 } from '@holdfast/io';
import {
  encodeRangeIdAnswer,
  encodeRangeIdRequest,
  type Frame,
  FrameType,
  readRangeIdAnswer,
} from '@holdfast/wire';
import { META_RANGE, SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import type { MemberList } from '../../base/member-list.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';

/** Number of ids given so far. Ids follow those of the ranges of the new cluster. */
export const RANGE_COUNTER_KEY = utf8('cluster/range-counter');
/** Ticks before a request is repeated. */
const RETRY_TICKS = 10;

/**
 * Ids for new ranges. The leader of `meta` counts them in its log, so no id is given twice. An id that is lost or not
 * used stays unused.
 */
export class RangeIds implements Service {
  readonly peerFrames = [
    [FrameType.rangeIdRequest, (from: NodeId) => this.#count((id) => this.#send(from, id))],
    [FrameType.rangeId, (_: NodeId, frame: Frame) => this.#arrived(readRangeIdAnswer(frame.payload))],
  ] as const;
  readonly #context: Pick<NodeContext, 'kernels'>;
  readonly #ranges: Pick<Ranges, 'get' | 'wake'>;
  readonly #peers: Pick<Peers, 'sendFrame'>;
  readonly #memberList: Pick<MemberList, 'membership'>;
  /** Splits that wait for an id, the longest waiting first. */
  #waiting: ((id: RangeId) => void)[] = [];
  #ticks = 0;

  constructor(
    context: Pick<NodeContext, 'kernels'>,
    ranges: Pick<Ranges, 'get' | 'wake'>,
    peers: Pick<Peers, 'sendFrame'>,
    memberList: Pick<MemberList, 'membership'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#peers = peers;
    this.#memberList = memberList;
  }

  /** Resolves with an id that no range has had, when the leader of `meta` is reachable. */
  next(): Promise<RangeId> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#sendRequest();
    });
  }

  tick(): void {
    if (this.#waiting.length > 0 && ++this.#ticks >= RETRY_TICKS) this.#sendRequest();
  }

  #sendRequest(): void {
    this.#ticks = 0;
    const meta = this.#ranges.get(META_RANGE);
    if (meta?.isLeader === true) {
      this.#count((id) => this.#arrived(id));
    } else if (meta !== undefined && meta.leader !== 0) {
      const { kernels } = this.#context;
      this.#peers.sendFrame(meta.leader, (version) => encodeRangeIdRequest(kernels, version));
    }
  }

  #arrived(id: RangeId): void {
    this.#waiting.shift()?.(id);
    if (this.#waiting.length > 0) this.#sendRequest();
  }

  #send(to: NodeId, id: RangeId): void {
    this.#peers.sendFrame(to, (version) => encodeRangeIdAnswer(this.#context.kernels, version, id));
  }

  /** Only the leader of `meta` can: the other side repeats its request. */
  #count(done: (id: RangeId) => void): void {
    const meta = this.#ranges.get(META_RANGE);
    const first = this.#memberList.membership?.ranges.reduce((most, id) => Math.max(most, id), 0);
    if (meta?.isLeader !== true || first === undefined) return;
    const waiter: WriteWaiter = {
      applied: () => undefined,
      settled: (_, { verdict, counter }) => {
        if (verdict === 'applied') done(rangeId(first + counter));
      },
      failed: () => undefined,
    };
    meta.mutation(waiter, 0).increment(SYSTEM_KEYSPACE, RANGE_COUNTER_KEY, 1);
    this.#ranges.wake(meta);
  }
}
