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
/** Of one request whose response is lost. */
const SENDS = 3;

interface WriteOptions {
  readonly keyspace: string;
  /** Ends the import between two batches. */
  readonly signal: AbortSignal;
  readonly onWritten: (rows: number) => void;
  readonly onRefused: (refusal: Refusal) => void;
}

/** Writes documents through the admin app, one batch at a time. @throws Error when the cluster fails, or an outcome is unknown */
export async function writeDocuments(
  records: AsyncIterable<KeyedDocument | Unreadable>,
  { keyspace, signal, onWritten, onRefused }: WriteOptions,
): Promise<void> {
  const write = async (batch: readonly KeyedDocument[]): Promise<WriteOutcome[]> => {
    signal.throwIfAborted();
    // A document of this size is alone in its batch.
    if (sizeOf(batch[0]) > 1.5 * BATCH_BYTES)
      return [{ code: 'HF_VALUE_TOO_LARGE', message: 'it is larger than a row can be', retryable: false }];
    const failures = await sendBatch(keyspace, batch);
    onWritten(failures.filter((failure) => failure === undefined).length);
    const unknown = failures.find((failure) => failure !== undefined && mayHaveApplied(failure));
    if (unknown === undefined) return failures.map(toOutcome);
    const lines = batch.map(({ line }) => line);
    throw new Error(
      `${unknown.message}. Further rows of the lines ${Math.min(...lines)} to ${Math.max(...lines)} may have been written`,
    );
  };
  await writeRows<KeyedDocument>(records, {
    write,
    keyOf: ({ key }) => key,
    sizeOf,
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

function toOutcome(failure: RequestError | undefined): WriteOutcome {
  if (failure === undefined) return 'written';
  const { code, message, status, isRetryable } = failure;
  const isFatal = isRetryable || status >= 500 || status === 401 || code === 'HF_KEYSPACE_NOT_FOUND';
  return { code, message, retryable: isRetryable, fatal: isFatal ? failure : undefined };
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
