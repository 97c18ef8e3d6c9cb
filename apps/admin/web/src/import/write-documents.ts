import {
  type KeyedDocument,
  type Refusal,
  type Unreadable,
  type WriteOutcome,
  writeRows,
} from '@holdfast/import';
import { mayHaveApplied, type Problem, request, RequestError } from '../api/request.ts';
import { once } from '../data/gateway.ts';
import { isStrong } from '../keyspaces/keyspaces.ts';

/** The admin app forwards bodies of up to 2 MiB, which leaves room for the keys. A document has at most this size too. */
const BATCH_BYTES = 1024 * 1024;
const BATCH_ROWS = 500;
/** Of one request whose response is lost. */
const SENDS = 3;
const EXISTS = 'HF_PRECONDITION_FAILED';

interface WriteOptions {
  readonly keyspace: string;
  /** Otherwise a row is refused if its key has another value. */
  readonly overwrite: boolean;
  /** Ends the import between two batches. */
  readonly signal: AbortSignal;
  readonly onWritten: (rows: number) => void;
  readonly onRefused: (refusal: Refusal) => void;
}

/** Writes documents through the admin app, one batch at a time. @throws Error when the cluster fails, or an outcome is unknown */
export async function writeDocuments(
  records: AsyncIterable<KeyedDocument | Unreadable>,
  { keyspace, overwrite, signal, onWritten, onRefused }: WriteOptions,
): Promise<void> {
  const write = async (batch: readonly KeyedDocument[]): Promise<WriteOutcome[]> => {
    signal.throwIfAborted();
    // A document of this size is alone in its batch.
    if (sizeOf(batch[0]) > 1.5 * BATCH_BYTES)
      return [{ code: 'HF_VALUE_TOO_LARGE', message: 'it is larger than a row can be', retryable: false }];
    const failures = await excuseEqualRows(keyspace, batch, await sendBatch({ keyspace, overwrite }, batch));
    onWritten(failures.filter((failure) => failure === undefined).length);
    const unknown = failures.find((failure) => failure !== undefined && mayHaveApplied(failure));
    if (unknown === undefined) return failures.map((failure, i) => toOutcome(failure, batch[i].key));
    const lines = batch.map(({ line }) => line);
    throw new Error(
      `${unknown.message}. Further rows of the lines ${Math.min(...lines)} to ${Math.max(...lines)} may have been written`,
    );
  };
  await writeRows<KeyedDocument>(records, {
    write,
    keyOf: ({ key }) => key,
    sizeOf,
    batchRowsMax: BATCH_ROWS,
    batchBytesMax: BATCH_BYTES,
    concurrency: 1,
    // A request for each repeated key would exceed the rate that the admin app allows.
    mayReorder: true,
    onRefused,
  });
}

/** In the body of a request, a character of a key takes at most six bytes. */
function sizeOf({ bytes, key }: KeyedDocument): number {
  return bytes.length + 6 * key.length;
}

function toOutcome(failure: RequestError | undefined, key: string): WriteOutcome {
  if (failure === undefined) return 'written';
  const { code, message, status, isRetryable } = failure;
  if (code === EXISTS) {
    const advice = 'To replace it, import again with “Replace rows that exist”.';
    return { code, message: `The key ${JSON.stringify(key)} has another value. ${advice}`, retryable: false };
  }
  const isFatal = isRetryable || status >= 500 || status === 401 || code === 'HF_KEYSPACE_NOT_FOUND';
  return { code, message, retryable: isRetryable, fatal: isFatal ? failure : undefined };
}

/** A row that its key has already counts as written, so that an interrupted import can be repeated. */
async function excuseEqualRows(
  keyspace: string,
  batch: readonly KeyedDocument[],
  failures: readonly (RequestError | undefined)[],
): Promise<readonly (RequestError | undefined)[]> {
  const existing = batch.filter((_, i) => failures[i]?.code === EXISTS);
  if (existing.length === 0) return failures;
  const operations = existing.map(({ key }) => ({ op: 'get', keyspace, key }));
  const response = await request('v1/gateway/batch', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ details: true, operations }),
  });
  const { results } = (await response.json()) as { readonly results: readonly { base64?: string }[] };
  const equal = new Set(existing.filter(({ bytes }, i) => results[i].base64 === bytes.toBase64()));
  return failures.map((failure, i) => (equal.has(batch[i]) ? undefined : failure));
}

/** The failure of each row; undefined if it was written. After a lost response, it is sent again with the same idempotency key. */
async function sendBatch(
  target: Pick<WriteOptions, 'keyspace' | 'overwrite'>,
  batch: readonly KeyedDocument[],
  idempotency = isStrong(target.keyspace) ? once() : undefined,
  sendsLeft = SENDS - 1,
): Promise<readonly (RequestError | undefined)[]> {
  const common = `"keyspace":${JSON.stringify(target.keyspace)}${target.overwrite ? '' : ',"if_absent":true'}`;
  const operations = batch.map(
    ({ key, text }) => `{"op":"put",${common},"key":${JSON.stringify(key)},"value":${text}}`,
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
      const again = await sendBatch(target, batch, idempotency, sendsLeft - 1);
      // Unless the row itself is refused, the first request can still be applied.
      return again.map((one) => (one === undefined || one.code === 'HF_SCHEMA_VIOLATION' ? one : failure));
    }
    // One invalid operation can make the gateway refuse them all.
    if (batch.length === 1 || sendsLeft < SENDS - 1 || ![400, 413, 414, 422].includes(failure.status))
      return batch.map(() => failure);
    const half = Math.ceil(batch.length / 2);
    return [
      ...(await sendBatch(target, batch.slice(0, half))),
      ...(await sendBatch(target, batch.slice(half))),
    ];
  }
}
