import { type DataRequestReader, ProtocolError, readTransaction, type Transaction } from '@holdfast/wire';

/** The transaction of an operation; undefined when its bytes are invalid. */
export function toTransaction(reader: DataRequestReader, op: number): Transaction | undefined {
  try {
    return readTransaction(reader.value(op));
  } catch (error) {
    // Only this operation is invalid, not the whole frame.
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}
