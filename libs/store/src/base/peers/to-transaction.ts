import {
  type DataRequestReader,
  expandBlock,
  isTransaction,
  OpKind,
  ProtocolError,
  readTransaction,
  type Transaction,
  verifyRowBlock,
} from '@holdfast/wire';

/** A request asks for its transaction many times. From this size on, it is decoded once. Bytes. */
const KEPT_BYTES_MIN = 16 * 1024;
const KEPT = new WeakMap<
  DataRequestReader,
  { readonly bytes: Uint8Array; readonly transaction: Transaction }
>();

/** The transaction of an operation; undefined when it is of another kind, or its bytes are invalid. */
export function toTransaction(reader: DataRequestReader, op: number): Transaction | undefined {
  if (!isTransaction(reader.kind(op))) return undefined;
  try {
    const bytes = reader.value(op);
    if (bytes.length < KEPT_BYTES_MIN) return decode(reader, op, bytes);
    const kept = KEPT.get(reader);
    // A reader that is retained moves its bytes.
    if (kept?.bytes.buffer === bytes.buffer && kept.bytes.byteOffset === bytes.byteOffset)
      return kept.transaction;
    const transaction = decode(reader, op, bytes);
    KEPT.set(reader, { bytes, transaction });
    return transaction;
  } catch (error) {
    // Only this operation is invalid, not the whole frame.
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** @throws ProtocolError */
function decode(reader: DataRequestReader, op: number, bytes: Uint8Array): Transaction {
  if (reader.kind(op) === OpKind.transaction) return readTransaction(bytes);
  const block = reader.rowBlock(op);
  verifyRowBlock(block);
  return expandBlock(block, reader.keyspaceId(op), reader.ttlMs(op), reader.ttlByDefault(op));
}
