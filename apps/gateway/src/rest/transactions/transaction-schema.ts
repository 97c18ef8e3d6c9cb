import {
  checkedStep,
  type RequestedCheck,
  type RequestedStep,
  type TransactionRequest,
} from '@holdfast/client';
import { DELAY_MS_MAX, fromJsonForm, MESSAGES_MAX } from '@holdfast/coordination';
import { Condition, HoldfastError, OpKind, PatchFlag, TRANSACTION_STEPS_MAX } from '@holdfast/wire';
import { z } from 'zod';
import { encodeInt64 } from '@holdfast/io';
import {
  deleteSchema,
  getSchema,
  incrementOpSchema,
  decodeKey,
  placeSchema,
  putSchema,
  mergeSchema,
  patchSchema,
  toWritten,
  whereSchema,
} from '../batch/operation-schema.ts';
import {
  fenceSchema,
  keyspaceSchema,
  nameSchema,
  newMessageSchema,
  receiptSchema,
} from '../coordination/coordination-schema.ts';
import { toFence } from '../coordination/write-conditions.ts';
import { readMember, toPlacedError } from '../../core/json-body.ts';
import { toFieldCondition } from '../values/patch.ts';
import type { SealedReads } from './sealed-reads.ts';
import { jsonValueSchema, toStored } from '../values/json-value.ts';

const checkSchema = z.strictObject({
  ...placeSchema,
  revision: z.int().min(0).optional().describe('The key has exactly this revision; 0: it has no value.'),
  exists: z.boolean().optional().describe('The key has a value, or has none.'),
  value: jsonValueSchema.value.describe('The value is this JSON, byte for byte.'),
  text: z.string().optional().describe('The value is this text.'),
  base64: jsonValueSchema.base64.describe('The value has these bytes.'),
  ...whereSchema,
  reads: z
    .string()
    .optional()
    .describe(
      'In place of a key: `transaction.reads` of a statement, which would still have the same result.',
    ),
});
export const evaluateSchema = z
  .strictObject({
    op: z.literal('evaluate'),
    keyspace: keyspaceSchema,
    key_base64url: z.string(),
    base64: z.base64(),
  })
  .describe(
    'One of the `transaction.writes` of a statement, unchanged and in their order. It is evaluated at the commit.',
  )
  .meta({ title: 'EvaluateStep' });
export const stepSchema = z.discriminatedUnion('op', [
  putSchema,
  deleteSchema,
  incrementOpSchema,
  getSchema,
  patchSchema,
  mergeSchema,
  evaluateSchema,
]);

const queueSchema = {
  keyspace: keyspaceSchema.default('default'),
  name: nameSchema.describe('The name of the queue.'),
};
export const enqueueSchema = newMessageSchema.extend(queueSchema).meta({ title: 'EnqueueStep' });
const acknowledgeSchema = z
  .strictObject({ ...queueSchema, receipt: receiptSchema })
  .meta({ title: 'AcknowledgeStep' });
const cancelSchema = z
  .strictObject({
    ...queueSchema,
    id: z.string().min(1).max(64).describe('The id of the message.'),
    if_waiting: z.boolean().optional().describe('Skips this step if the message is not waiting.'),
  })
  .meta({ title: 'CancelStep' });
const rescheduleSchema = cancelSchema
  .extend({ delay_ms: z.int().min(0).max(DELAY_MS_MAX).describe('Until it is due, counted from now.') })
  .meta({ title: 'RescheduleStep' });
/** If one of these is refused, the transaction fails with an error. With them, and with a lease, `else` cannot write. */
const coordinatedSchema = {
  fences: z
    .array(fenceSchema)
    .max(MESSAGES_MAX)
    .optional()
    .describe('Grants that must hold their locks. Otherwise `HF_LOCK_NOT_HELD`.'),
  enqueue: z
    .array(enqueueSchema)
    .max(MESSAGES_MAX)
    .optional()
    .describe('Messages that are added together with `then`. The id of message `i` is `<revision>-<i>`.'),
  acknowledge: z
    .array(acknowledgeSchema)
    .max(MESSAGES_MAX)
    .optional()
    .describe('Delivered messages that are removed together with `then`. Otherwise `HF_RECEIPT_STALE`.'),
  cancel: z
    .array(cancelSchema)
    .max(MESSAGES_MAX)
    .optional()
    .describe('Waiting messages that are removed together with `then`. Otherwise `HF_MESSAGE_NOT_WAITING`.'),
  reschedule: z
    .array(rescheduleSchema)
    .max(MESSAGES_MAX)
    .optional()
    .describe('Waiting messages that get a new delay, likewise. At most 100 together with `cancel`.'),
};

/** The body of `POST /v1/transactions`. */
const retryOfSchema = z
  .int()
  .min(1)
  .optional()
  .describe(
    'For a transaction that keeps failing: the `revision` of its first failed attempt. If a check fails again, later writes of ' +
      'the checked keys wait for the next attempt with this number, for at most two seconds. Keys that the caller may not write are left out.',
  );

export const transactionSchema = z.strictObject({
  checks: z
    .array(checkSchema)
    .max(TRANSACTION_STEPS_MAX)
    .default([])
    .describe('Conditions: all are checked against the state before the transaction.'),
  then: z
    .array(stepSchema)
    .max(TRANSACTION_STEPS_MAX)
    .default([])
    .describe('Applied when every check holds.'),
  else: z
    .array(stepSchema)
    .max(TRANSACTION_STEPS_MAX)
    .optional()
    .describe('Applied otherwise. Without it, a failed check is an error (412).'),
  retry_of: retryOfSchema,
  ...coordinatedSchema,
});

const uncheckedSchema = z.array(z.unknown()).max(TRANSACTION_STEPS_MAX);
const uncheckedCoordinatedSchema = z.array(z.unknown()).max(MESSAGES_MAX).default([]);
/** {@link transactionSchema} without its checks and steps, which {@link readTransaction} validates one at a time. */
export const envelopeSchema = z.strictObject({
  checks: uncheckedSchema.default([]),
  then: uncheckedSchema.default([]),
  else: uncheckedSchema.optional(),
  retry_of: retryOfSchema,
  fences: uncheckedCoordinatedSchema,
  enqueue: uncheckedCoordinatedSchema,
  acknowledge: uncheckedCoordinatedSchema,
  cancel: uncheckedCoordinatedSchema,
  reschedule: uncheckedCoordinatedSchema,
});

type Step = z.output<typeof stepSchema>;
type Check = z.output<typeof checkSchema>;
interface Placed {
  readonly keyspace: string;
}

/** A transaction for the client. Every part names its keyspace. */
export interface Transaction extends TransactionRequest {
  readonly checks: readonly (RequestedCheck & Placed)[];
  readonly success: readonly (RequestedStep & Placed)[];
  readonly failure: readonly (RequestedStep & Placed)[];
}

/** The `reads` of a statement stand for several checks. */
export interface ParsedTransaction {
  readonly transaction: Transaction;
  /** For each of its checks, the position in the body. */
  readonly checkPositions: readonly number[];
}

/**
 * Validates a transaction, and yields after each check and step.
 *
 * @param reads needed if the body {@link hasReads}
 * @throws HoldfastError HF_BAD_REQUEST, HF_KEY_INVALID, HF_KEY_TOO_LARGE, HF_VALUE_TOO_LARGE, HF_BATCH_TOO_LARGE.
 */
export function* readTransaction(
  body: z.output<typeof envelopeSchema>,
  reads: SealedReads | undefined,
): Generator<undefined, ParsedTransaction, undefined> {
  const {
    checks,
    then: success,
    else: failure = [],
    retry_of: retryOf,
    fences,
    enqueue,
    acknowledge,
    cancel,
    reschedule,
  } = body;
  const count = [checks, success, failure, fences, enqueue, acknowledge, cancel, reschedule].reduce(
    (sum, { length }) => sum + length,
    0,
  );
  if (count === 0)
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'a transaction needs at least one step' });
  if (count > TRANSACTION_STEPS_MAX) {
    throw new HoldfastError('HF_BATCH_TOO_LARGE', {
      detail: `a transaction has at most ${TRANSACTION_STEPS_MAX} checks and steps`,
    });
  }

  const expanded: (RequestedCheck & Placed)[] = [];
  const checkPositions: number[] = [];
  let position = 0;
  yield* readEach(checks, 'checks', checkSchema, (given) => {
    for (const check of toChecks(given, reads)) {
      expanded.push(retryOf === undefined ? check : { ...check, retryOf });
      checkPositions.push(position);
    }
    position++;
  });
  const transaction = {
    checks: expanded,
    success: yield* readEach(success, 'then', stepSchema, (step) => readStep(step, reads)),
    failure: yield* readEach(failure, 'else', stepSchema, (step) => readStep(step)),
    ...(fences.length > 0 && {
      fences: yield* readEach(fences, 'fences', fenceSchema, (fence) => toFence(fence, 'default')),
    }),
    ...(enqueue.length > 0 && { enqueue: yield* readEach(enqueue, 'enqueue', enqueueSchema, fromJsonForm) }),
    ...(acknowledge.length > 0 && {
      acknowledge: yield* readEach(acknowledge, 'acknowledge', acknowledgeSchema, fromJsonForm),
    }),
    ...(cancel.length > 0 && { cancel: yield* readEach(cancel, 'cancel', cancelSchema, fromJsonForm) }),
    ...(reschedule.length > 0 && {
      reschedule: yield* readEach(reschedule, 'reschedule', rescheduleSchema, fromJsonForm),
    }),
  };
  return { transaction, checkPositions };
}

export function hasReads({ checks, then: steps }: z.output<typeof envelopeSchema>): boolean {
  const isSealed = (part: unknown): boolean =>
    typeof part === 'object' &&
    part !== null &&
    ('reads' in part || ('op' in part && part.op === 'evaluate'));
  return checks.some(isSealed) || steps.some(isSealed);
}

export function* readEach<S extends z.ZodType, T>(
  items: readonly unknown[],
  member: string,
  schema: S,
  read: (item: z.output<S>) => T,
): Generator<undefined, readonly T[], undefined> {
  const results: T[] = [];
  for (let i = 0; i < items.length; i++) {
    const item = readMember(schema, items[i], [member, i]);
    try {
      results.push(read(item));
    } catch (error) {
      throw toPlacedError(`${member}.${i}`, error);
    }
    yield;
  }
  return results;
}

function toChecks(check: Check, reads: SealedReads | undefined): readonly (RequestedCheck & Placed)[] {
  if (check.reads === undefined || reads === undefined) return [toCheck(check)];
  const { reads: sealed, keyspace, ...others } = check;
  if (keyspace === 'default' && Object.keys(others).length === 0) return reads.open(sealed);
  throw new HoldfastError('HF_BAD_REQUEST', { detail: 'a check with reads has no other members' });
}

function toCheck(check: Check): RequestedCheck & Placed {
  const { keyspace, revision, exists, value, text, base64 } = check;
  const comparesValue = value !== undefined || text !== undefined || base64 !== undefined;
  const where = toFieldCondition(keyspace, check);
  const given =
    Number(revision !== undefined) +
    Number(exists !== undefined) +
    Number(where !== undefined) +
    Number(comparesValue);
  if (given !== 1) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'a check needs exactly one of revision, exists, where and a value',
    });
  }
  const key = decodeKey(check);
  if (revision !== undefined) return { keyspace, key, condition: Condition.revisionEquals, revision };
  if (where !== undefined) return { keyspace, key, condition: Condition.matches, value: where };
  if (exists !== undefined) return { keyspace, key, condition: exists ? Condition.exists : Condition.absent };
  return { keyspace, key, condition: Condition.valueEquals, value: toStored({ value, text, base64 }).value };
}

/** Returns a step whose value the client does not scan again. */
export function readStep(json: Step, reads?: SealedReads): RequestedStep & Placed {
  if (json.op === 'evaluate') {
    if (reads === undefined)
      throw new HoldfastError('HF_BAD_REQUEST', { detail: 'evaluate is a step of then' });
    const [{ keyspace }, key] = [json, decodeKey(json)];
    const value = reads.verifyStep(keyspace, key, Buffer.from(json.base64, 'base64'));
    return {
      kind: OpKind.put,
      keyspace,
      key,
      value,
      patchFlags: PatchFlag.statement | PatchFlag.keepsExpiry,
    };
  }
  return checkedStep(
    toStep(json),
    json.op === 'put' && json.value !== undefined && json.content_type === undefined,
  );
}

function toStep(step: Exclude<Step, { op: 'evaluate' }>): RequestedStep & Placed {
  const { keyspace } = step;
  const key = decodeKey(step);
  switch (step.op) {
    case 'get':
      return { kind: OpKind.get, keyspace, key };
    case 'put':
    case 'patch':
    case 'merge': {
      const { value, contentType, ttlMs, patchFlags } = toWritten(step);
      return { kind: OpKind.put, keyspace, key, value, contentType, ttlMs, patchFlags, lease: step.lease };
    }
    case 'delete':
      return { kind: OpKind.delete, keyspace, key };
    case 'increment':
      return {
        kind: OpKind.increment,
        keyspace,
        key,
        value: encodeInt64(step.delta),
        ttlMs: step.ttl_ms,
        lease: step.lease,
      };
  }
}
