import type { KeyedDocument, Unreadable } from '@holdfast/import';
import { mayHaveApplied, type Problem, request, RequestError } from '../api/request.ts';
import { once } from '../data/gateway.ts';
import { isStrong } from '../keyspaces/keyspaces.ts';

const BATCH_ROWS = 500;
/** The admin app forwards bodies of up to 2 MiB, which leaves room for the keys. A document has at most this size too. */
const BATCH_BYTES = 1024 * 1024;
const TRIES = 8;
/** Of one request whose response is lost. */
const SENDS = 3;
const RETRY_MS = { base: 100, cap: 2000 } as const;

/** A line of the report, as `holdfast import --report` writes it. */
export interface Refusal {
  readonly line: number;
  readonly code: string;
  readonly message: string;
}

interface WriteOptions {
  readonly keyspace: string;
  /** Ends the import between two batches. */
  readonly signal: AbortSignal;
  readonly onWritten: (rows: number) => void;
  readonly onRefused: (refusal: Refusal) => void;
}

/** Writes one batch after the other, so rows with the same key keep their order. @throws Error when the cluster fails, or an outcome is unknown */
export async function writeDocuments(
  records: AsyncIterable<KeyedDocument | Unreadable>,
  options: WriteOptions,
): Promise<void> {
  /** The first records of their keys, then the second ones, and so on. */
  let batches: KeyedDocument[][] = [];
  const occurrences = new Map<string, number>();
  let [rows, bytes] = [0, 0];
  const send = async (): Promise<void> => {
    for (const batch of batches) await writeBatch(batch, options);
    occurrences.clear();
    [batches, rows, bytes] = [[], 0, 0];
  };
  for await (const record of records) {
    const { line } = record;
    if ('reason' in record) {
      options.onRefused({ line, code: 'HF_BAD_REQUEST', message: record.reason });
      continue;
    }
    // In the body, a character of a key takes at most six bytes.
    const size = record.bytes.length + 6 * record.key.length;
    if (size > 1.5 * BATCH_BYTES) {
      options.onRefused({ line, code: 'HF_VALUE_TOO_LARGE', message: 'it is larger than a row can be' });
      continue;
    }
    if (rows === BATCH_ROWS || bytes + size > BATCH_BYTES) await send();
    const earlier = occurrences.get(record.key) ?? 0;
    occurrences.set(record.key, earlier + 1);
    (batches[earlier] ??= []).push(record);
    rows++;
    bytes += size;
  }
  await send();
}

/** Repeats only what was certainly not written, because a late copy could overwrite a later write. */
async function writeBatch(batch: readonly KeyedDocument[], options: WriteOptions): Promise<void> {
  const { keyspace, signal, onWritten, onRefused } = options;
  for (let [left, tries] = [batch, 1]; left.length > 0; tries++) {
    signal.throwIfAborted();
    const failures = await sendBatch(keyspace, left);
    onWritten(failures.filter((failure) => failure === undefined).length);
    const again: KeyedDocument[] = [];
    let fatal: Error | undefined;
    for (const [i, failure] of failures.entries()) {
      if (failure === undefined) continue;
      if (mayHaveApplied(failure)) {
        const lines = `${left[0].line} to ${left.at(-1)?.line}`;
        fatal = new Error(`${failure.message}. Further rows of the lines ${lines} may have been written`);
      } else if (failure.isRetryable && tries < TRIES) again.push(left[i]);
      else if (
        failure.isRetryable ||
        failure.status >= 500 ||
        failure.status === 401 ||
        failure.code === 'HF_KEYSPACE_NOT_FOUND'
      )
        fatal ??= failure;
      else onRefused({ line: left[i].line, code: failure.code, message: failure.message });
    }
    if (fatal !== undefined) throw fatal;
    left = again;
    if (left.length > 0)
      await new Promise((resolve) => setTimeout(resolve, Math.min(RETRY_MS.cap, RETRY_MS.base * 2 ** tries)));
  }
}

/** The failure of each row; undefined if it was written. After a lost response, it is sent again with the same idempotency key. */
async function sendBatch(
  keyspace: string,
  batch: readonly KeyedDocument[],
  idempotency = isStrong(keyspace) ? once() : undefined,
  sendsLeft = SENDS - 1,
): Promise<readonly (RequestError | undefined)[]> {
  const operations = batch.map(
    ({ key, text }) =>
      `{"op":"put","keyspace":${JSON.stringify(keyspace)},"key":${JSON.stringify(key)},"value":${text}}`,
  );
  try {
    const response = await request('v1/gateway/batch', {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...idempotency },
      body: `{"operations":[${operations.join()}]}`,
    });
    const { results } = (await response.json()) as {
      readonly results: readonly { status: number; problem?: Problem }[];
    };
    return results.map(({ status, problem }) => problem && new RequestError(status, problem));
  } catch (error) {
    const failure =
      error instanceof RequestError ? error : new RequestError(0, { title: 'The response was lost' });
    if (mayHaveApplied(failure) && idempotency !== undefined && sendsLeft > 0) {
      const again = await sendBatch(keyspace, batch, idempotency, sendsLeft - 1);
      // Unless the row itself is refused, the first request can still be applied.
      return again.map((one) => (one === undefined || one.code === 'HF_SCHEMA_VIOLATION' ? one : failure));
    }
    // One invalid operation can make the gateway refuse them all.
    if (batch.length === 1 || sendsLeft < SENDS - 1 || ![400, 413, 414, 422].includes(failure.status))
      return batch.map(() => failure);
    const half = Math.ceil(batch.length / 2);
    return [
      ...(await sendBatch(keyspace, batch.slice(0, half))),
      ...(await sendBatch(keyspace, batch.slice(half))),
    ];
  }
}
