import { type DataResponseReader, findResultStep, RECORD_PAYLOAD_BYTES_MAX } from '@holdfast/wire';
import type { PendingOp } from '../engine/pending-op.ts';

export type MeteredWrite = Pick<PendingOp, 'meter' | 'idempotencyKey' | 'transaction'>;

/** Charges what a write has stored: its rows, and the record of its idempotency key. @param i its position in the response */
export function chargeWrite(write: MeteredWrite, reader: DataResponseReader, i: number): void {
  if (write.meter === undefined) return;
  const isRecorded = write.idempotencyKey.length > 0 && reader.ok(i) && !reader.replayed(i);
  write.meter.chargeWritten(reader.writtenBytes(i) + (isRecorded ? measureRecord(write, reader, i) : 0));
}

/** The parts of a record whose size the caller chooses: the response, and the keys of a transaction. */
function measureRecord({ transaction }: MeteredWrite, reader: DataResponseReader, i: number): number {
  const responseBytes = reader.valueLength(i);
  const result = transaction && findResultStep(transaction);
  if (result !== undefined) return reader.succeeded(i) ? responseBytes + result.key.length : 0;
  let bytes = responseBytes <= RECORD_PAYLOAD_BYTES_MAX ? responseBytes : 0;
  if (transaction === undefined || transaction.success.at(0)?.omitsResult === true) return bytes;
  for (const steps of [transaction.checks, transaction.success, transaction.failure])
    for (const { key } of steps) bytes += key.length;
  return bytes;
}
