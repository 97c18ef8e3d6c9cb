/** The message with which the deciding range makes and ends the reservations of a transaction (ADR 0174). */
import type { Clock } from '@holdfast/io';
import {
  EMPTY_TRANSACTION_MESSAGE,
  encodeTransaction,
  readTransaction,
  RESERVATION_MS,
  TransactionMessageKind,
} from '@holdfast/wire';
import { dataKey } from '../../base/tree-keys.ts';
import { collectUsedKeys, partition, type TransactionPart } from './partition.ts';
import type { RangeLocator } from './range-locator.ts';
import { DONE, type RangeRequest, type RangeRpc, refusal, type Reply } from './range-rpc.ts';

/**
 * Tells the leaders of all parts how an attempt has ended. Nobody waits for them: if a write gets there first, or a message is lost,
 * the next attempt fails and reserves again.
 *
 * @param beganAt see `CheckStep.retryOf`
 * @param willRetry false ends the reservations
 */
export function sendReservations(
  calls: RangeRpc,
  parts: readonly TransactionPart[],
  beganAt: number,
  willRetry: boolean,
): void {
  for (const { transaction } of parts) {
    const checks = transaction.checks.filter(({ retryOf }) => retryOf !== undefined);
    if (checks.length === 0) continue;
    const key = dataKey(checks[0].keyspace, checks[0].key);
    const request = {
      ...EMPTY_TRANSACTION_MESSAGE,
      kind: TransactionMessageKind.reserve,
      key,
      lastKey: key,
      revision: beganAt,
      deadlineMs: RESERVATION_MS,
    };
    calls.call(
      { ...request, content: encodeTransaction({ checks, success: [], failure: [] }) },
      () => undefined,
    );
    // A release names only one key, which the previous attempt may not have read. So it ends the reservation that has replaced that one.
    if (!willRetry) calls.call(request, () => undefined);
  }
}

export function receiveReservation(
  locator: RangeLocator,
  clock: Clock,
  { key, revision, content }: RangeRequest,
  reply: Reply,
): void {
  const replica = locator.locate(key)?.replica;
  if (replica?.isLeader !== true) return reply(refusal('HF_NOT_LEADER'));
  const { reservations } = replica;
  const part = content.length === 0 ? undefined : partition(readTransaction(content), () => replica.id)?.[0];
  if (part === undefined) reservations.release(revision, key);
  else reservations.reserve(revision, collectUsedKeys(part), clock);
  reply(DONE);
}
