import { compareBytes, EMPTY_BYTES } from '@holdfast/io';
import type { DataRequestReader } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { Peers } from '../../base/peers/peers.ts';
import { dataKey } from '../../base/tree-keys.ts';
import type { BatchedReadIndex } from '../../range/batched-read-index.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';

/** Between nearer nodes, a round for each page costs less than one for ranges that may never be read. In milliseconds. */
const ROUND_TRIP_MS_MIN = 5;
/** The ranges after the first one that are confirmed for a listing. */
const RANGES_MAX = 16;
/** How long later pages can use that round, in milliseconds. Afterwards they would not notice that their keyspace is deleted. */
const KEPT_MS = 1000;

type Confirmed = ReadonlyMap<Replica, RangeDescriptor>;

/**
 * Saves a strong listing the round trips for its later ranges. While the first range is confirmed, one round of `BatchedReadIndex`
 * confirms the following ones that this node leads, at the revision of the listing.
 */
export class ConfirmedRanges {
  readonly #context: Pick<NodeContext, 'clock'>;
  readonly #ranges: Pick<Ranges, 'at' | 'findLeftNeighbor'>;
  readonly #peers: Pick<Peers, 'roundTripMs'>;
  readonly #readIndex: Pick<BatchedReadIndex, 'confirm'>;
  /** By revision. */
  readonly #rounds = new Map<number, Promise<Confirmed>>();

  constructor(
    context: Pick<NodeContext, 'clock'>,
    ranges: Pick<Ranges, 'at' | 'findLeftNeighbor'>,
    peers: Pick<Peers, 'roundTripMs'>,
    readIndex: Pick<BatchedReadIndex, 'confirm'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#peers = peers;
    this.#readIndex = readIndex;
  }

  /** The first page of a listing, which continues in another range, has got this revision. */
  begin(reader: DataRequestReader, op: number, first: Replica, revision: number): void {
    if (this.#peers.roundTripMs < ROUND_TRIP_MS_MIN) return;
    const descriptors = new Map<Replica, RangeDescriptor>();
    let replica = this.#findNext(reader, op, first);
    for (
      let i = 0;
      i < RANGES_MAX && replica !== undefined;
      i++, replica = this.#findNext(reader, op, replica)
    )
      if (replica.isLeader) descriptors.set(replica, replica.descriptor);
    if (descriptors.size === 0) return;
    const earlier = this.#rounds.get(revision);
    const round = this.#readIndex
      .confirm([...descriptors.keys()], revision)
      .then(
        async ({ readable }) =>
          new Map([
            ...((await earlier) ?? []),
            ...[...descriptors].filter(([replica]) => readable.has(replica)),
          ]),
      );
    this.#rounds.set(revision, round);
    this.#context.clock.schedule(KEPT_MS, () => this.#rounds.delete(revision));
  }

  /** The range in which the listing can continue, if this node has it. */
  #findNext(reader: DataRequestReader, op: number, replica: Replica): Replica | undefined {
    const keyspace = reader.keyspaceId(op);
    const { start, end } = replica.descriptor;
    if (reader.reverse(op))
      return compareBytes(start, dataKey(keyspace, EMPTY_BYTES)) > 0
        ? this.#ranges.findLeftNeighbor(replica)
        : undefined;
    return compareBytes(end, dataKey(keyspace + 1, EMPTY_BYTES)) < 0 ? this.#ranges.at(end) : undefined;
  }

  /** Whether the range can be read here at this revision without a round of its own; undefined if there was no round for it. */
  find(replica: Replica, revision: number): Promise<boolean> | undefined {
    return this.#rounds
      .get(revision)
      ?.then((confirmed) => replica.isLeader && confirmed.get(replica) === replica.descriptor);
  }
}
