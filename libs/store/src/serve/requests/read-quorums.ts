import { asError } from '@holdfast/io';
import type { NodeContext } from '../../base/node-context.ts';
import { isComplete, type BatchedReadIndex } from '../../range/batched-read-index.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { StrongReadGroup } from './read-rounds.ts';

/** From this many ranges in one request on, one round for all costs less than one for each. */
const JOINT_RANGES_MIN = 8;

/**
 * Gets the confirmation of a majority for strong reads. Usually each range has its ReadIndex round. Reads of many ranges share
 * one round of {@link BatchedReadIndex}, which needs no Raft messages and lets the ranges sleep.
 */
export class ReadQuorums {
  readonly #context: Pick<NodeContext, 'buggify' | 'life'>;
  readonly #ranges: Pick<Ranges, 'get' | 'wake' | 'keepAwake'>;
  readonly #readIndex: Pick<BatchedReadIndex, 'confirmComplete'>;

  constructor(
    context: Pick<NodeContext, 'buggify' | 'life'>,
    ranges: Pick<Ranges, 'get' | 'wake' | 'keepAwake'>,
    readIndex: Pick<BatchedReadIndex, 'confirmComplete'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#readIndex = readIndex;
  }

  /** @param reads of one request */
  ask(reads: readonly StrongReadGroup[]): void {
    if (reads.length === 0) return;
    const areMany = reads.length >= JOINT_RANGES_MIN || this.#context.buggify('confirm-jointly');
    const joint: StrongReadGroup[] = [];
    for (const read of reads) {
      // A read at a revision also waits for entries that are not committed yet.
      if (areMany && read.minIndex === 0 && isComplete(read.replica)) joint.push(read);
      else this.#sendAlone(read);
    }
    if (joint.length > 0)
      this.#sendCombined(joint).catch((error: unknown) => this.#context.life.fail(asError(error)));
  }

  async #sendCombined(reads: readonly StrongReadGroup[]): Promise<void> {
    const complete = await this.#readIndex.confirmComplete(reads.map(({ replica }) => replica));
    for (const read of reads) {
      const { replica } = read;
      // Its load is counted.
      this.#ranges.keepAwake(replica);
      if (this.#context.life.isOver) read.failed('stopped');
      else if (this.#ranges.get(replica.id) !== replica) read.failed('moved');
      // Reads of a frozen range wait for the end of its merge.
      else if (complete.has(replica) && !replica.isMerging) read.readable();
      else this.#sendAlone(read);
    }
  }

  #sendAlone(read: StrongReadGroup): void {
    read.replica.read(read);
    this.#ranges.wake(read.replica);
  }
}
