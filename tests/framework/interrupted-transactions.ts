/** Transactions across ranges that a crash interrupts. Each writer adds 1 to three counters in different ranges of `default`. */
import type { Client } from '@holdfast/client';
import { expect } from 'vitest';

const WRITERS = 16;

const keysOf = (writer: number): string[] => ['b', 'n', 'y'].map((letter) => `${letter}/counter/${writer}`);

function add(db: Client, writer: number, turn: number, signal?: AbortSignal): Promise<unknown> {
  const steps = db.keyspace('default').atomic();
  return keysOf(writer)
    .reduce((atomic, key) => atomic.increment(key), steps)
    .commit({ idempotencyKey: `counter-${writer}-${turn}`, signal });
}

/** Commits without a pause until `stop`, which returns the number of acknowledged transactions of each writer. */
export async function startTransactions(db: Client): Promise<{ stop(): Promise<number[]> }> {
  const acknowledged = Array.from({ length: WRITERS }, () => 0);
  const stopping = new AbortController();
  const { signal } = stopping;
  const writers = acknowledged.map(async (_, writer) => {
    try {
      for (; ; acknowledged[writer]++) await add(db, writer, acknowledged[writer], signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  });
  await expect.poll(() => Math.min(...acknowledged)).toBeGreaterThan(5);
  return {
    async stop() {
      stopping.abort();
      await Promise.all(writers);
      return acknowledged;
    },
  };
}

/** Requires that no transaction is applied in part. Returns the number of applied ones of each writer. */
export async function countTransactions(db: Client): Promise<number[]> {
  const counts = [];
  for (let writer = 0; writer < WRITERS; writer++) {
    const [first, ...others] = (await db.keyspace<number>('default').getMany(keysOf(writer))).map(
      (row) => row?.value,
    );
    expect(first).toBeGreaterThan(0);
    expect(others).toEqual([first, first]);
    counts.push(first);
  }
  return counts;
}

/** Requires every acknowledged transaction, and that the interrupted ones are applied once when they are sent again. */
export async function checkTransactions(db: Client, acknowledged: readonly number[]): Promise<void> {
  for (const [writer, count] of (await countTransactions(db)).entries())
    expect(count - acknowledged[writer]).toBeOneOf([0, 1]);
  await Promise.all(acknowledged.map((turn, writer) => add(db, writer, turn)));
  expect(await countTransactions(db)).toEqual(acknowledged.map((count) => count + 1));
}
