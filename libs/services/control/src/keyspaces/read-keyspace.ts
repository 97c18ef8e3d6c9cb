import { decodeKeyspaceRecord, type KeyspaceRecord, keyspaceRecordKey } from '@holdfast/catalog';
import { sleep } from '@holdfast/io';
import type { CallOptions, Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { ClusterRecords, type StoredRecord } from '../cluster-records.ts';

const SWITCH_POLL_MS = 50;

/**
 * The record of a keyspace. While a restore gives its name to a successor, this waits for that one.
 *
 * @throws HoldfastError `HF_UNAVAILABLE` if that takes longer than the deadline
 */
export async function readKeyspace(
  transport: Transport,
  name: string,
  options: CallOptions,
): Promise<StoredRecord<KeyspaceRecord> | undefined> {
  const { clock } = transport;
  const untilMs = clock.monotonicMs() + (options.deadlineMs ?? transport.deadlineMs);
  for (;;) {
    const stored = await new ClusterRecords(transport, decodeKeyspaceRecord).read(
      keyspaceRecordKey(name),
      options,
    );
    if (stored?.record.successor === undefined) return stored;
    if (clock.monotonicMs() + SWITCH_POLL_MS >= untilMs)
      throw new HoldfastError('HF_UNAVAILABLE', { detail: `a restore is replacing the keyspace ${name}` });
    await sleep(clock, SWITCH_POLL_MS);
  }
}
