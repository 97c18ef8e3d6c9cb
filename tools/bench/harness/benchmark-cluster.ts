import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bytes, type Client, HoldfastError, type Keyspace } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import type { RunningSystem, System } from './systems/system.ts';

const BATCH = 1000;
const BATCHES_AT_ONCE = 4;
const DEADLINE_MS = 30_000;
/** Values are pieces of this, so that they do not compress. */
const NOISE = randomBytes(2 ** 20);

/** Keys of 16 bytes, in the order of their numbers. */
export const numberedKey = (i: number): string => `k${String(i).padStart(15, '0')}`;

export function randomValue(length: number): Uint8Array {
  const start = Math.floor(Math.random() * (NOISE.length - length));
  return NOISE.subarray(start, start + length);
}

/** Three data nodes in a temporary directory, and a client that has no idempotency keys by default. */
export class BenchmarkCluster {
  readonly db: Client;
  readonly rows: Keyspace<Uint8Array>;
  readonly directory: string;
  readonly #system: RunningSystem;

  static async start(system: System, exactlyOnce = false): Promise<BenchmarkCluster> {
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-growth-'));
    const running = await system.start({ directory });
    if (running.target.kind !== 'holdfast') throw new Error(`${system.name} has no data nodes`);
    const options = { exactlyOnce, deadlineMs: DEADLINE_MS };
    const db = await connect(`holdfast://${running.target.addresses.join(',')}`, options);
    return new BenchmarkCluster(running, db, directory);
  }

  private constructor(system: RunningSystem, db: Client, directory: string) {
    this.#system = system;
    this.db = db;
    this.rows = db.keyspace('default', bytes);
    this.directory = directory;
  }

  get pids(): readonly number[] {
    return this.#system.children.map(({ pid }) => pid);
  }

  /** Writes the keys below `count` once, in their order. */
  async fill(count: number, valueBytes: number): Promise<void> {
    await inLoops(BATCHES_AT_ONCE, Math.ceil(count / BATCH), (batch) => {
      const first = batch * BATCH;
      const length = Math.min(BATCH, count - first);
      const entries = Array.from(
        { length },
        (_, i) => [numberedKey(first + i), randomValue(valueBytes)] as const,
      );
      return withRetries(() => this.rows.setMany(entries));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.db.close();
    await this.#system.stop();
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Calls `step` for the numbers below `count`, with `loops` calls in progress. */
export async function inLoops(
  loops: number,
  count: number,
  step: (i: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < count) await step(next++);
  };
  await Promise.all(Array.from({ length: loops }, loop));
}

/** Writes once more, as long as the nodes have more to store than they can. */
export async function withRetries(write: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await write();
      return;
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'HF_OVERLOADED') throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}
