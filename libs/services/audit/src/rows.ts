/**
 * The rows of the audit log in the system keyspace. They are in the range of the records that administrative changes write, so a
 * change and its entry are one entry of one Raft log. All values are JSON.
 *
 * ```text
 * audit/pending/<revision>   entries that are committed, and not yet in the chain
 * audit/log/<sequence>       a record of the chain; the sequence has 16 decimal digits
 * audit/head                 { sequence, hash } of the newest record, and in `pruned` of the last removed one
 * audit/settings             see `audit-settings.ts`
 * ```
 */
import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { type KeyspaceId, keyText, utf8 } from '@holdfast/io';
import type { Operation, OpResult, RequestedStep, TransactionOperation } from '@holdfast/transport';
import { keyOfNextRevision, OpKind, StepKind } from '@holdfast/wire';
import type { AuditEntry } from './record.ts';
import { redactSecrets } from './secrets.ts';

export const SYSTEM_KEYSPACE = SYSTEM_KEYSPACE_ID as KeyspaceId;
export const HEAD_KEY = utf8('audit/head');
export const SETTINGS_KEY = utf8('audit/settings');
export const PENDING_ROWS = { start: utf8('audit/pending/'), end: utf8('audit/pending0') } as const;
const LOG_PREFIX = 'audit/log/';
export const LOG_ROWS = { start: utf8(LOG_PREFIX), end: utf8('audit/log0') } as const;
const SEQUENCE_DIGITS = 16;
const JSON_TYPE = utf8('application/json');

/** A connection to the data nodes, such as a `Client`. */
export interface Executor {
  execute(operation: Operation): Promise<OpResult>;
}

export function recordKey(sequence: number): Uint8Array {
  return utf8(LOG_PREFIX + String(sequence).padStart(SEQUENCE_DIGITS, '0'));
}

export function sequenceOfKey(key: Uint8Array): number {
  return Number(keyText(key).slice(LOG_PREFIX.length));
}

export function putStep(key: Uint8Array, json: unknown): RequestedStep {
  const value = utf8(JSON.stringify(json));
  return { kind: OpKind.put, keyspace: SYSTEM_KEYSPACE, key, value, contentType: JSON_TYPE };
}

/** The step that stores entries under the revision of its transaction. It needs no read and conflicts with nothing. */
export function appendStep(entries: readonly AuditEntry[]): RequestedStep {
  return {
    ...putStep(keyOfNextRevision(PENDING_ROWS.start), entries.map(redactSecrets)),
    kind: StepKind.putAtRevision,
  };
}

/** The operation that stores entries without a change. */
export function appendOperation(entries: readonly AuditEntry[]): TransactionOperation {
  const step = appendStep(entries);
  const transaction = { checks: [], success: [step], failure: [] };
  return { kind: OpKind.transaction, keyspace: SYSTEM_KEYSPACE, key: step.key, transaction };
}

/**
 * Stores entries that belong to no change.
 *
 * @param options with an idempotency key, which makes the repetition of a call with the same entries safe
 * @throws HoldfastError
 */
export async function appendEntries(
  cluster: Executor,
  entries: readonly AuditEntry[],
  options: Pick<Operation, 'idempotencyKey' | 'deadlineMs'> = {},
): Promise<void> {
  await cluster.execute({ ...appendOperation(entries), ...options });
}
