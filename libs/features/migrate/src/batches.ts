import { type Client, StatementError } from '@holdfast/client';
import { base64Url, EMPTY_BYTES, fromBase64, fullJitterMs, type KeyspaceId, type Random } from '@holdfast/io';
import { type ChangeOutline, outlineChange, QueryError, QueryRequestError } from '@holdfast/query';
import { CostError } from '@holdfast/expression';
import { badRequest, type ErrorCode, HoldfastError, keyspaceNotFound } from '@holdfast/wire';
import { type Batch, BatchFinder } from './batch-finder.ts';
import { type Checkpoint, type Effects, formatKey } from './checkpoint.ts';
import { findRepeatedKey } from './repeated-key.ts';
import { bindToIds, readColumn, type StatementAccess } from './statement-rows.ts';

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
const WHOLE: Batch = { first: undefined, end: undefined, keys: 0 };

/** How far a statement has come. */
export interface BatchProgress {
  /** The first key that no batch has covered, in base64url; null when the statement is complete. */
  readonly next: string | null;
  readonly changed: number;
  /** The keys that the batches have covered, and the number of all keys at the beginning. Both are 0 for a single transaction. */
  readonly scanned: number;
  readonly total: number;
  /** The keyspaces that the batches have read and written, by their names. Absent for a single transaction. */
  readonly ids?: KeyspaceIds | undefined;
}

type KeyspaceIds = Readonly<Record<string, number>>;

/** What to do with progress that was made in other keyspaces than those that now have their names. */
export type IfReplaced = 'restart' | 'continue';

export interface BatchRun<T> extends StatementAccess {
  readonly client: Pick<Client, 'statements' | 'keyspace' | 'keyspaces'>;
  readonly sleep: (delayMs: number) => Promise<void>;
  readonly random: Random;
  readonly text: string;
  /** JSON texts. */
  readonly parameters: readonly string[];
  readonly checkpoint: Pick<Checkpoint<T>, 'read' | 'write'>;
  /** The progress in the row of the checkpoint; undefined before the first batch. @throws if the row is not that of this statement */
  readonly readProgress: (row: T | undefined) => BatchProgress | undefined;
  readonly toRow: (progress: BatchProgress) => T;
  /** Default: the run fails. */
  readonly ifReplaced?: IfReplaced | undefined;
  /** Most keys of a batch. With it, even a statement that fits into one transaction is divided. */
  readonly keysMax?: number | undefined;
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
  const outline = checkChange(run.text, run.parameters);
  const { divisibleBy } = outline;
  /** Those at the first batch of this run, or at its first look at earlier progress. */
  let ids = run.keyspaceIds;
  const readProgress = async (): Promise<BatchProgress | undefined> => {
    const stored = run.readProgress(await checkpoint.read());
    if (stored === undefined || stored.next === null || run.keyspaceIds !== undefined) return stored;
    ids ??= await readIds(run, outline);
    const replaced = findReplaced(stored.ids, ids);
    if (replaced === undefined || run.ifReplaced === 'continue') return stored;
    if (run.ifReplaced === 'restart') return undefined;
    throw replacedError(replaced);
  };
  const finder = new BatchFinder(run);
  let areKeysChecked = false;
  let batch: Batch = WHOLE;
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
      if (!isKnown) progress = await readProgress();
      if (progress?.next === null) return progress;
      isKnown = false;
      if (progress !== undefined) keys ??= KEYS_FIRST;
      const start = fromBase64(progress?.next ?? '');
      batch = WHOLE;
      if (keys !== undefined && divisibleBy !== undefined) {
        ids ??= await readIds(run, outline);
        if (!areKeysChecked) await checkInsertedKeys(run, outline);
        areKeysChecked = true;
        total ??= progress?.total ?? (await finder.count(divisibleBy));
        batch = await finder.find(divisibleBy, start, keys);
      }
      const effects = await evaluate(run, start, batch.end, readCommitted);
      // After the reads, so that they are known to be of these keyspaces.
      if (ids !== undefined && run.keyspaceIds === undefined) {
        const replaced = findReplaced(ids, await readIds(run, outline));
        if (replaced !== undefined) throw replacedError(replaced);
      }
      isCommitting = true;
      const next: BatchProgress = {
        next: batch.end === undefined ? null : base64Url(batch.end),
        changed: (progress?.changed ?? 0) + effects.writes.length,
        scanned: (progress?.scanned ?? 0) + batch.keys,
        total: total ?? 0,
        ids,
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
        const stored = await readProgress();
        if (stored?.next === progress?.next) throw isTooLarge ? explainExcess(error, outline, batch) : error;
        continue;
      }
      // The first conflict is no reason for smaller batches, because the next attempt avoids it.
      const shrinks = canShrink && (isTooLarge || attempt >= (keys === undefined ? WHOLE_ATTEMPTS_MAX : 1));
      if (shrinks) keys = keys === undefined ? KEYS_FIRST : Math.ceil(keys / 2);
      if (!isTooLarge) await run.sleep(fullJitterMs(RETRY_MS, attempt, random));
    }
  }
}

/** @throws HoldfastError `HF_KEYSPACE_NOT_FOUND` */
async function readIds<T>({ client }: BatchRun<T>, { target, sources }: ChangeOutline): Promise<KeyspaceIds> {
  const read = async (name: string): Promise<readonly [string, number]> => {
    const found = await client.keyspaces.describe(name);
    if (found?.state !== 'active') throw keyspaceNotFound(name);
    return [name, found.id];
  };
  return Object.fromEntries(await Promise.all([target, ...sources].map((name) => read(name))));
}

/** A keyspace gets a new id when it is created again or restored. */
function findReplaced(earlier: KeyspaceIds | undefined, current: KeyspaceIds): string | undefined {
  return Object.keys(current).find((name) => earlier?.[name] !== current[name]);
}

function replacedError(name: string): HoldfastError {
  return badRequest(
    `"${name}" is not the keyspace in which the statement has begun, as after a restore or a deletion: pass --if-replaced restart if none of the changes of the statement are left, or --if-replaced continue if all of them are`,
  );
}

/** A batch sees only its own keys, so it would take a key that an earlier one has inserted for an existing row. */
async function checkInsertedKeys<T>(run: BatchRun<T>, { insertedKeys }: ChangeOutline): Promise<void> {
  if (insertedKeys === undefined) return;
  const { text, column } = insertedKeys;
  const key = await findRepeatedKey(() => readColumn(run, { text, parameters: run.parameters }, column));
  if (key === undefined) return;
  const detail = `SELECT returns the key ${JSON.stringify(key.slice(0, 100))} twice`;
  throw new HoldfastError('HF_QUERY_INVALID', { detail });
}

/** Adds why smaller batches are no remedy. */
function explainExcess(
  cause: HoldfastError,
  { divisibleBy, obstacle }: ChangeOutline,
  { first }: Batch,
): HoldfastError {
  const { code, outcome, detail: reason = cause.message } = cause;
  if (obstacle === undefined ? first === undefined : code === 'HF_VALUE_TOO_LARGE') return cause;
  const subject =
    first === undefined
      ? `the statement cannot run in batches, because ${obstacle}`
      : `the row ${formatKey(first)} of "${divisibleBy}" is too much for a batch, which cannot divide a row`;
  return new HoldfastError(code, { detail: `${subject}: ${reason}`, outcome, cause });
}

/** Runs the statement for an interval of keys, as the only one of a transaction. @throws HoldfastError, also if a row fails */
async function evaluate<T>(
  run: BatchRun<T>,
  start: Uint8Array,
  end: Uint8Array | undefined,
  readCommitted: boolean,
): Promise<Effects> {
  const { client, text, parameters, keyspaceIds } = run;
  const toId = (name: string | KeyspaceId | undefined): KeyspaceId =>
    keyspaceIds?.[String(name)] as KeyspaceId;
  const { changes, transaction } = await client.statements.page({
    text,
    parameters,
    transaction: { writes: [], readCommitted, interval: { start, end: end ?? EMPTY_BYTES } },
    ...bindToIds(run),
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
