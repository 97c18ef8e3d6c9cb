import { type Client, StatementError } from '@holdfast/client';
import { base64Url, EMPTY_BYTES, fromBase64, fullJitterMs, type KeyspaceId, type Random } from '@holdfast/io';
import { type ChangeOutline, CostError, outlineChange, QueryError, QueryRequestError } from '@holdfast/query';
import { type ErrorCode, HoldfastError } from '@holdfast/wire';
import type { Checkpoint, Effects } from './checkpoint.ts';

/** The keys of the first batch, and the most of any batch. */
const KEYS_FIRST = 250;
export const BATCH_KEYS_MAX = 4000;
/** A batch grows while it changes at most this many rows, which is half of what one statement can. */
const GROWING_ROWS_MAX = 250;
/** Attempts in a row without progress. With the delays, they take about half a minute. */
const ATTEMPTS_MAX = 100;
const RETRY_MS = { base: 5, cap: 500 };
/** Conflicts after which a statement is divided, although it would fit into one transaction. */
const WHOLE_ATTEMPTS_MAX = 3;
/** Errors that a smaller batch can avoid. */
const TOO_LARGE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'HF_QUERY_TOO_LARGE',
  'HF_BATCH_TOO_LARGE',
  'HF_VALUE_TOO_LARGE',
]);

/** How far a statement has come. */
export interface BatchProgress {
  /** The first key that no batch has covered, in base64url; null when the statement is complete. */
  readonly next: string | null;
  readonly changed: number;
  /** The keys that the batches have covered, and the number of all keys at the beginning. Both are 0 for a single transaction. */
  readonly scanned: number;
  readonly total: number;
}

export interface BatchRun<T> {
  readonly client: Pick<Client, 'statements' | 'keyspace'>;
  readonly sleep: (delayMs: number) => Promise<void>;
  readonly random: Random;
  readonly text: string;
  /** JSON texts. */
  readonly parameters: readonly string[];
  readonly checkpoint: Pick<Checkpoint<T>, 'read' | 'write'>;
  /** The progress in the row of the checkpoint; undefined before the first batch. @throws if the row is not that of this statement */
  readonly readProgress: (row: T | undefined) => BatchProgress | undefined;
  readonly toRow: (progress: BatchProgress) => T;
  /** The ids that the keyspaces of the statement must have, by their names. Only for a client that is connected to the nodes. */
  readonly keyspaceIds?: Readonly<Record<string, number>> | undefined;
  /** Most keys of a batch. With it, even a statement that fits into one transaction is divided. */
  readonly keysMax?: number | undefined;
  /** Called before each attempt. It ends the run by throwing. */
  readonly checkStop: () => void;
  readonly onProgress: (progress: BatchProgress) => void;
}

/** @throws HoldfastError `HF_QUERY_INVALID` or `HF_QUERY_TOO_LARGE` unless the text is a valid INSERT, UPDATE or DELETE */
export function checkChange(text: string, parameters: readonly string[]): ChangeOutline {
  try {
    return outlineChange(text, parameters);
  } catch (error) {
    if (error instanceof CostError) throw new HoldfastError('HF_QUERY_TOO_LARGE', { detail: error.message });
    if (!(error instanceof QueryError || error instanceof QueryRequestError)) throw error;
    throw new HoldfastError('HF_QUERY_INVALID', { detail: error.message });
  }
}

/**
 * Runs an INSERT, UPDATE or DELETE from its checkpoint to its end. One that is too large for a transaction runs for one interval of
 * keys after the other. Each of these batches is a transaction that also advances the checkpoint, so each row is changed once.
 *
 * @throws HoldfastError of the first row that fails. Its batch has changed nothing, and a later run begins with it.
 */
export async function runInBatches<T>(run: BatchRun<T>): Promise<BatchProgress> {
  const { checkpoint, random } = run;
  const { divisibleBy } = checkChange(run.text, run.parameters);
  let progress: BatchProgress | undefined;
  let isKnown = false;
  let total: number | undefined;
  /** Undefined: the whole statement. */
  let keys = divisibleBy === undefined ? undefined : run.keysMax;
  for (let attempt = 0; ; attempt++) {
    run.checkStop();
    // An attempt whose rows are evaluated at the commit cannot say which of them has failed, so the next one is an ordinary one.
    const readCommitted = attempt % 2 === 1;
    let isCommitting = false;
    try {
      if (!isKnown) progress = run.readProgress(await checkpoint.read());
      if (progress?.next === null) return progress;
      isKnown = false;
      if (progress !== undefined) keys ??= KEYS_FIRST;
      const start = fromBase64(progress?.next ?? '');
      let batch: Batch = { end: undefined, keys: 0 };
      if (keys !== undefined && divisibleBy !== undefined) {
        total ??= progress?.total ?? (await run.client.keyspace(divisibleBy).count({ snapshot: false }));
        batch = await findBatch(run.client, divisibleBy, start, keys);
      }
      const effects = await evaluate(run, start, batch.end, readCommitted);
      isCommitting = true;
      const next: BatchProgress = {
        next: batch.end === undefined ? null : base64Url(batch.end),
        changed: (progress?.changed ?? 0) + effects.writes.length,
        scanned: (progress?.scanned ?? 0) + batch.keys,
        total: total ?? 0,
      };
      if (!(await checkpoint.write(run.toRow(next), effects)))
        throw new HoldfastError('HF_CONFLICT', {
          detail: 'other writes keep changing the rows of the statement',
        });
      if (keys !== undefined && effects.writes.length <= GROWING_ROWS_MAX)
        keys = Math.min(run.keysMax ?? BATCH_KEYS_MAX, Math.ceil(1.5 * keys));
      [progress, isKnown, attempt] = [next, true, -1];
      run.onProgress(next);
    } catch (error) {
      if (!(error instanceof HoldfastError) || attempt >= ATTEMPTS_MAX) throw error;
      const isTooLarge = TOO_LARGE.has(error.code);
      const canShrink = divisibleBy !== undefined && keys !== 1;
      const isTemporary =
        error.retryable ||
        error.outcome !== 'not_applied' ||
        error.code === 'HF_COMPACTED' ||
        (readCommitted && isCommitting);
      if (!isTemporary && !(isTooLarge && canShrink)) {
        // Rows can fail because this batch has been committed meanwhile, by another worker or by an attempt without a response.
        const stored = run.readProgress(await checkpoint.read());
        if (stored?.next === progress?.next) throw error;
        continue;
      }
      // The first conflict is no reason for smaller batches, because the next attempt avoids it.
      const shrinks = canShrink && (isTooLarge || attempt >= (keys === undefined ? WHOLE_ATTEMPTS_MAX : 1));
      if (shrinks) keys = keys === undefined ? KEYS_FIRST : Math.ceil(keys / 2);
      if (!isTooLarge) await run.sleep(fullJitterMs(RETRY_MS, attempt, random));
    }
  }
}

interface Batch {
  /** Undefined: that of the keyspace. */
  readonly end: Uint8Array | undefined;
  readonly keys: number;
}

/** The interval from `start` that has so many keys at present. */
async function findBatch(
  client: Pick<Client, 'keyspace'>,
  keyspace: string,
  start: Uint8Array,
  keys: number,
): Promise<Batch> {
  let found = 0;
  const options = {
    keysOnly: true,
    snapshot: false,
    limit: keys + 1,
    ...(start.length > 0 && { start }),
  } as const;
  for await (const { keyBytes } of client.keyspace(keyspace).scan(options)) {
    if (found++ === keys) return { end: keyBytes, keys };
  }
  return { end: undefined, keys: found };
}

/** Runs the statement for an interval of keys, as the only one of a transaction. @throws HoldfastError, also if a row fails */
async function evaluate<T>(
  { client, text, parameters, keyspaceIds }: BatchRun<T>,
  start: Uint8Array,
  end: Uint8Array | undefined,
  readCommitted: boolean,
): Promise<Effects> {
  const toId = (name: string | KeyspaceId | undefined): KeyspaceId =>
    keyspaceIds?.[String(name)] as KeyspaceId;
  const { changes, transaction } = await client.statements.page({
    text,
    parameters,
    transaction: { writes: [], readCommitted, interval: { start, end: end ?? EMPTY_BYTES } },
    ...(keyspaceIds && { permit: (name: string) => ({ keyspace: toId(name), keys: undefined }) }),
  });
  if (changes === undefined || transaction === undefined)
    throw new HoldfastError('HF_UNSUPPORTED', {
      detail: 'the gateway does not run statements inside transactions',
    });
  const failure = changes.failures.at(0);
  if (failure !== undefined) {
    const detail = `the row ${failure.key}: ${failure.detail}`;
    throw new HoldfastError(new StatementError(changes).code, {
      detail,
      outcome: 'not_applied',
      retryable: false,
    });
  }
  if (keyspaceIds === undefined) return transaction;
  return {
    checks: transaction.checks.map((check) => ({ ...check, keyspace: toId(check.keyspace) })),
    writes: transaction.writes.map((write) => ({ ...write, keyspace: toId(write.keyspace) })),
  };
}
