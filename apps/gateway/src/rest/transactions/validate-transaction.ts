import { JSON_TEXT_MEMBERS, listQueueSteps } from '@holdfast/coordination';
import { utf8 } from '@holdfast/io';
import { HoldfastError, OpKind, TRANSACTION_BYTES_MAX, TRANSACTION_STEPS_MAX } from '@holdfast/wire';
import type { z } from 'zod';
import type { TransactionOperation } from '@holdfast/client';
import { runToEnd } from '@holdfast/http';
import { countDeclaredUpkeep } from '../../core/access-gate.ts';
import { getRequestContext } from '../../core/exchange/request-context.ts';
import { readIdempotency } from '../../core/idempotency.ts';
import { readDeadline, wantsBase64 } from '../../core/request-options.ts';
import { RAW_MEMBERS } from '../values/json-value.ts';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { SealedReads } from './sealed-reads.ts';
import { type envelopeSchema, hasReads, readTransaction } from './transaction-schema.ts';
import type { ApiRequest } from '../../core/exchange/api-request.ts';
import { hasLargeDocument } from '../../core/json-body.ts';

/**
 * Largest body of a transaction, in bytes.
 *
 * Base64 is a third longer than its content.
 */
export const TRANSACTION_BODY_BYTES_MAX = 2 * TRANSACTION_BYTES_MAX;

/** Most JSON values in the body of a transaction, not counting what is inside the values to store. */
const TRANSACTION_BODY_VALUES_MAX = 6 * TRANSACTION_STEPS_MAX;

/** How the body of a transaction is parsed. */
export const TRANSACTION_BODY = {
  bytesMax: TRANSACTION_BODY_BYTES_MAX,
  valuesMax: TRANSACTION_BODY_VALUES_MAX,
  rawMembers: new Set([...RAW_MEMBERS, ...JSON_TEXT_MEMBERS]),
};

type Envelope = z.output<typeof envelopeSchema>;

/** A valid transaction, and what its response depends on. */
export interface ValidatedTransaction {
  readonly operation: TransactionOperation;
  /** Call this when the cluster has confirmed that the transaction has ended deliveries, which it does once for each. */
  readonly onAcknowledged: () => void;
  /** For each check of the operation, its position in the body. */
  readonly checkPositions: readonly number[];
  readonly hasElse: boolean;
  readonly asBase64: boolean;
}

/** Validates a transaction, and charges its steps. @throws HoldfastError when it is invalid, or beyond the limits of its caller. */
export async function validateTransaction(
  request: ApiRequest,
  body: Envelope,
  secret: CursorSecret,
): Promise<ValidatedTransaction> {
  const exchange = getRequestContext(request);
  const reads = hasReads(body)
    ? new SealedReads(await secret.cipher(), exchange.caller.principal.tenant)
    : undefined;
  const validation = readTransaction(body, reads);
  const { transaction, checkPositions } = hasLargeDocument(request)
    ? await request.server.longWork.begin(validation)
    : runToEnd(validation);
  const { checks, success, failure, fences = [], acknowledge = [] } = transaction;
  const steps = [...checks, ...success, ...failure];
  const named = [...fences, ...listQueueSteps(transaction)];
  const { keyspace, key } = steps.at(0) ?? { keyspace: named[0].keyspace, key: utf8(named[0].name) };
  const operations = steps.length + named.length - acknowledge.length;
  const declared = countDeclaredUpkeep(request);
  if (declared > 0 && (acknowledge.length === 0 || failure.length > 0)) {
    const detail =
      'a transaction with Holdfast-Acknowledges must acknowledge a message, and have no steps in else';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  // Its steps become a debt only when its receipts have proved to be real. Until then, the reserve limits them (ADR 0144).
  const deferred = declared > 0 ? operations : 0;
  exchange.admitOperations(operations - deferred);
  exchange.admitUpkeep(acknowledge.length + deferred);
  const { idempotencyKey, idempotencyScope, repeatedSince } = readIdempotency(request);
  const deadlineMs = readDeadline(request);
  return {
    operation: {
      kind: OpKind.transaction,
      keyspace,
      key,
      transaction,
      idempotencyKey,
      idempotencyScope,
      repeatedSince,
      deadlineMs,
    },
    onAcknowledged: () => {
      exchange.caller.refundDeliveries(declared + acknowledge.length + deferred);
      exchange.spendOperations(deferred);
    },
    checkPositions,
    hasElse: body.else !== undefined,
    asBase64: wantsBase64(request.headers),
  };
}
