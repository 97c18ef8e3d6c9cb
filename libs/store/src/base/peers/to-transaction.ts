import { type DataRequestReader, ProtocolError, readTransaction, type Transaction } from '@holdfast/wire';

/** A request asks for its transaction many times. From this size on, it is decoded once. Bytes. */
const KEPT_BYTES_MIN = 16 * 1024;
const KEPT = new WeakMap<
  DataRequestReader,
  { readonly bytes: Uint8Array; readonly transaction: Transaction }
>();

/** The transaction of an operation; undefined when its bytes are invalid. */
export function toTransaction(reader: DataRequestReader, op: number): Transaction | undefined {
  try {
    const bytes = reader.value(op);
    if (bytes.length < KEPT_BYTES_MIN) return readTransaction(bytes);
    const kept = KEPT.get(reader);
    // A reader that is retained moves its bytes.
    if (kept?.bytes.buffer === bytes.buffer && kept.bytes.byteOffset === bytes.byteOffset)
      return kept.transaction;
    const transaction = readTransaction(bytes);
    KEPT.set(reader, { bytes, transaction });
    return transaction;
  } catch (error) {
    // Only this operation is invalid, not the whole frame.
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}
