import { type Kernels, storeU16, storeU32, storeU53 } from '@holdfast/io';
import {
  allSteps,
  type DataRequestReader,
  findResultStep,
  FINGERPRINT_BYTES,
  OpKind,
  type Transaction,
  keepRequested,
} from '@holdfast/wire';
import { toTransaction } from '../../base/peers/to-transaction.ts';

const HEAD_BYTES = 41;
/** Requests up to this size are hashed in a reusable buffer. Bytes. */
const KEPT_BYTES = 16 * 1024;

/**
 * Distinguishes requests under one idempotency key: SHA-256, cut to FINGERPRINT_BYTES, of everything that the caller
 * has requested. It excludes what the caller did not send (time, transport, deadline, defaults of the keyspace, programs), so the
 * same request always has the same fingerprint.
 *
 * Requests with one fingerprint share a response, which may have values that the second caller must not read. It takes
 * 2^128 tries to match the fingerprint of a given request, and 2^64 to find two requests with the same one.
 */
export class RequestFingerprints {
  readonly #kernels: Pick<Kernels, 'sha256'>;
  readonly #kept = new Uint8Array(KEPT_BYTES);

  constructor(kernels: Pick<Kernels, 'sha256'>) {
    this.#kernels = kernels;
  }

  /** The fingerprint of a write. */
  of(reader: DataRequestReader, op: number): Uint8Array {
    const supplied = reader.fingerprint(op);
    if (supplied === undefined) return this.#hash(reader, op);
    if (reader.kind(op) === OpKind.putRows) return this.#bind(supplied, new Set([reader.keyspaceId(op)]));
    const transaction = toTransaction(reader, op);
    return transaction ? this.#bind(supplied, listKeyspaces(transaction)) : this.#hash(reader, op);
  }

  /** Senders know keyspaces by name. With the ids, a request for keyspaces that were recreated is another one. */
  #bind(supplied: Uint8Array, ids: ReadonlySet<number>): Uint8Array {
    // The first byte stays 0, which is no kind of operation.
    const bytes = new Uint8Array(1 + supplied.length + 4 * ids.size);
    bytes.set(supplied, 1);
    for (const [i, id] of [...ids].sort((a, b) => a - b).entries())
      storeU32(bytes, 1 + supplied.length + 4 * i, id);
    return this.#kernels.sha256(bytes).subarray(0, FINGERPRINT_BYTES);
  }

  #hash(reader: DataRequestReader, op: number): Uint8Array {
    const content = reader.content(op);
    const length = HEAD_BYTES + content.length;
    const bytes = length <= KEPT_BYTES ? this.#kept.subarray(0, length) : new Uint8Array(length);
    // The lengths are hashed first, so that requests with the same concatenation differ.
    bytes[0] = reader.kind(op);
    bytes[1] = reader.condition(op);
    storeU16(bytes, 2, reader.keyLength(op));
    storeU16(bytes, 4, reader.endKey(op).length);
    storeU16(bytes, 6, reader.contentType(op).length);
    storeU32(bytes, 8, reader.keyspaceId(op));
    storeU32(bytes, 12, reader.limit(op));
    storeU53(bytes, 16, reader.revision(op));
    storeU53(bytes, 24, reader.ttlByDefault(op) ? 0 : (reader.expiresAtMs(op) ?? reader.ttlMs(op)));

    // A write that leaves the expiry to its keyspace is not the same request as one that must never expire.
    bytes[40] = reader.ttlByDefault(op) ? 1 : 0;
    bytes.set(content, HEAD_BYTES);
    const valueAt = length - reader.valueLength(op);
    const valueBytes =
      reader.kind(op) === OpKind.transaction
        ? keepRequested(bytes.subarray(valueAt))
        : reader.valueLength(op);
    storeU53(bytes, 32, valueBytes);
    return this.#kernels.sha256(bytes.subarray(0, valueAt + valueBytes)).subarray(0, FINGERPRINT_BYTES);
  }
}

/** The attempts of a change with a result have only the keyspace of that step in common. */
function listKeyspaces(transaction: Transaction): ReadonlySet<number> {
  const result = findResultStep(transaction);
  const steps = result === undefined ? [...transaction.checks, ...allSteps(transaction)] : [result];
  return new Set(steps.map(({ keyspace }) => keyspace));
}
