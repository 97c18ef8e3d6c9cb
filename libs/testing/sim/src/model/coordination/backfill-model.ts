import { HoldfastError } from '@holdfast/client';
import { type Random, randomInteger } from '@holdfast/io';
import { type BatchProgress, Checkpoint, runInBatches } from '@holdfast/transactions';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { BACKFILLED_KEYSPACE, KEYSPACE, OTHER_KEYSPACE, send } from './context.ts';

const ROWS = 5;
const COPY_PREFIX = 'backfill/';

/** A worker ends in the middle of its statement. */
class Crash extends Error {}

/** The first statement inserts the rows. The odd ones append their number to each row, and the even ones to a copy of it. */
function toStatement(number: number): string {
  const append = `SET runs = ARRAY_APPEND(runs, ${number})`;
  const values = Array.from({ length: ROWS }, (_, i) => `('r${i}', [])`);
  if (number === 0) return `INSERT INTO ${BACKFILLED_KEYSPACE} (_key, runs) VALUES ${values.join()}`;
  if (number % 2 === 1) return `UPDATE ${BACKFILLED_KEYSPACE} ${append} WHERE TRUE`;
  return `INSERT INTO "${OTHER_KEYSPACE}" (_key, runs) SELECT '${COPY_PREFIX}' || _key, [${number}] FROM ${BACKFILLED_KEYSPACE} ON CONFLICT DO UPDATE ${append}`;
}

/** A statement that runs in batches changes each row once, although its workers crash and compete without a lock. */
export class BackfillModel {
  /** The number of statements that are known to be complete. */
  #complete = 0;

  async work(session: Session, random: Random): Promise<void> {
    const { client, clock } = session;
    const number = this.#complete;
    let attemptsLeft = randomInteger(random, 1, 4);
    const run = runInBatches<BatchProgress>({
      client,
      clock: { monotonicMs: () => clock.nowMs(), schedule: (delayMs, task) => clock.schedule(delayMs, task) },
      random,
      text: toStatement(number),
      parameters: [],
      keysMax: randomInteger(random, 1, ROWS),
      checkpoint: new Checkpoint(client, KEYSPACE, `backfill/${number}`),
      readProgress: (row) => row,
      toRow: (progress) => progress,
      checkStop: () => {
        if (attemptsLeft-- === 0) throw new Crash();
      },
      onProgress: () => undefined,
    }).catch((error: unknown) => {
      if (!(error instanceof Crash)) throw error;
      return undefined;
    });
    const progress = await send(session, 'backfill', run);
    if (progress === undefined || progress instanceof HoldfastError) return;
    if (progress.changed !== ROWS)
      throw violation('backfill-count', `A statement has changed ${progress.changed} rows.`, { number });
    this.#complete = Math.max(this.#complete, number + 1);
  }

  /** @throws Violation */
  async check({ client, call }: Session): Promise<void> {
    const complete = this.#complete;
    for (const [keyspace, prefix, first] of [
      [BACKFILLED_KEYSPACE, '', 1],
      [OTHER_KEYSPACE, COPY_PREFIX, 2],
    ] as const) {
      const expected = Array.from({ length: complete }, (_, i) => i).filter(
        (i) => i >= first && i % 2 === first % 2,
      );
      for (let i = 0; i < ROWS; i++) {
        const row = await client.keyspace<{ runs: number[] }>(keyspace).get(`${prefix}r${i}`, call);
        const runs = row?.value.runs ?? [];
        // The statement in progress can have reached the row.
        if ((runs.at(-1) === complete ? runs.slice(0, -1) : runs).join() !== expected.join())
          throw violation('backfill-once', 'A statement in batches has not changed a row exactly once.', {
            keyspace,
            i,
            runs,
            expected,
          });
      }
    }
  }
}
