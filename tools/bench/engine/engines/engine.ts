import type { TreeOptions } from '@holdfast/lsm';
import { KEY_BYTES, writeKey } from '../keys.ts';

/** How writes are made. */
export interface WriteShape {
  /** Operations of one atomic batch; 1: single writes. */
  readonly batch: number;
  /** Writes that wait for their result at the same time. */
  readonly inFlight: number;
  /** A write completes when it is durable. */
  readonly sync: boolean;
  /** Called between batches when the caller wants the event loop back. */
  readonly pause?: () => Promise<void>;
}

export interface EngineOptions {
  /** For our tree. */
  readonly tree: TreeOptions;
  /** Bytes of blocks that an engine with a cache of its own may keep. */
  readonly cacheBytes: number;
  readonly valueBytes: number;
  /** Whether the measured writes are synced, for engines that are opened differently in that case. */
  readonly sync: boolean;
}

/**
 * A storage engine under test. The loops are inside, so that each engine is driven in its own best way and
 * nothing but its own calls is between two operations. Entries are named by number (see `keys.ts`); what reads
 * return is how many entries they met, and every value met is touched.
 */
export interface Engine {
  open(directory: string, options: EngineOptions): Promise<void>;
  close(): Promise<void>;
  put(numbers: Uint32Array, shape: WriteShape): Promise<void>;
  delete(numbers: Uint32Array, shape: WriteShape): Promise<void>;
  /** One after the other, without waiting for a promise where the engine can. */
  get(numbers: Uint32Array): number | Promise<number>;
  /** Through promises, so many at a time. */
  getAwaited(numbers: Uint32Array, inFlight: number): Promise<number>;
  getMany(numbers: Uint32Array, batch: number): Promise<number>;
  /** From each of these entries on, so many in order. */
  ranges(starts: Uint32Array, length: number): Promise<number>;
  scan(reverse: boolean): Promise<number>;
  /** A read and a write in turn: unsynced, written one by one. */
  mixed(numbers: Uint32Array, inFlight: number): Promise<number>;
  /** Waits for, or does, the work that writing has left behind, until reads are at their best. */
  settle(): Promise<void>;
  /** Figures that only this engine has. */
  facts(): Readonly<Record<string, number>>;
}

/** Where the touched bytes go, so that no read is optimized away. */
export const sink: { sum: number } = { sum: 0 };

/**
 * Calls `write` for each batch of `count` entries, with as many calls in flight as the shape allows. `slot` is the position
 * of a call among those in flight.
 */
export async function writeBatches(
  count: number,
  { batch, inFlight, pause }: WriteShape,
  write: (from: number, to: number, slot: number) => Promise<unknown>,
): Promise<void> {
  let waiting: Promise<unknown>[] = [];
  for (let from = 0; from < count; from += batch) {
    waiting.push(write(from, Math.min(from + batch, count), waiting.length));
    if (waiting.length < inFlight) continue;
    await Promise.all(waiting);
    waiting = [];
    if (pause !== undefined) await pause();
  }
  await Promise.all(waiting);
}

/** {@link Engine.mixed} for an engine with synchronous reads and asynchronous writes. */
export async function readAndWrite(
  numbers: Uint32Array,
  inFlight: number,
  get: (key: Buffer) => Buffer | undefined,
  put: (key: Buffer, number: number) => Promise<unknown>,
): Promise<number> {
  const [readKey, ...keys] = Array.from({ length: inFlight + 1 }, () => Buffer.allocUnsafeSlow(KEY_BYTES));
  await writeBatches(numbers.length, { batch: 2, inFlight, sync: false }, (from, to, slot) => {
    writeKey(readKey, numbers[from]);
    sink.sum += get(readKey)?.[0] ?? 0;
    writeKey(keys[slot], numbers[to - 1]);
    return put(keys[slot], numbers[to - 1]);
  });
  return numbers.length;
}
