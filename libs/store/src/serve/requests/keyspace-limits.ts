import {
  type DataRequestReader,
  describeExcess,
  type ErrorCode,
  type Keyspace,
  mayCreateKey,
  OpKind,
  StepKind,
  type Transaction,
  type TransactionStep,
  allSteps,
  writesValue,
} from '@holdfast/wire';
import { toTransaction } from '../../control/transactions/to-transaction.ts';

/** A write that exceeds a limit of its keyspace. */
export interface Excess {
  readonly code: ErrorCode;
  readonly detail: string;
}

type Limits = Pick<Keyspace, 'keyBytesMax' | 'valueBytesMax'>;

/** The sizes of a written key and value. */
interface Written {
  readonly kind: OpKind | StepKind;
  readonly keyspace: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Returns the limit that a write exceeds, if any. Limits apply to writes only: longer keys can be deleted, and the
 * bytes of a counter are not chosen by the caller.
 *
 * @param limitsOf returns the limits of a keyspace; undefined = none
 */
export function findExcess(
  reader: DataRequestReader,
  op: number,
  getLimits: (keyspace: number) => Limits | undefined,
): Excess | undefined {
  const kind = reader.kind(op);
  if (kind === OpKind.transaction) {
    const transaction = toTransaction(reader, op);
    if (transaction === undefined) return undefined;
    for (const step of allSteps(transaction)) {
      const excess = excessOfStep(step, getLimits);
      if (excess !== undefined) return excess;
    }
    return undefined;
  }
  const [key, value] = [reader.key(op), reader.value(op)];
  return excessOfStep({ kind, keyspace: reader.keyspaceId(op), key, value }, getLimits);
}

/** Whether each patch of a transaction has the limit of its keyspace, which replicas check when they know its result. */
export function hasLimits(
  transaction: Transaction,
  getLimits: (keyspace: number) => Limits | undefined,
): boolean {
  return allSteps(transaction).every(
    ({ kind, keyspace, valueBytesMax }) =>
      kind !== StepKind.patch || valueBytesMax === (getLimits(keyspace)?.valueBytesMax ?? 0),
  );
}

/** Gives each patch the limit of its keyspace. */
export function withLimits(
  { checks, success, failure }: Transaction,
  getLimits: (keyspace: number) => Limits | undefined,
): Transaction {
  const limited = (step: TransactionStep): TransactionStep => ({
    ...step,
    valueBytesMax: getLimits(step.keyspace)?.valueBytesMax,
  });
  return { checks, success: success.map(limited), failure: failure.map(limited) };
}

function excessOfStep(
  { kind, keyspace, key, value }: Written,
  getLimits: (keyspace: number) => Limits | undefined,
): Excess | undefined {
  if (!mayCreateKey(kind)) return undefined;
  const { keyBytesMax = 0, valueBytesMax = 0 } = getLimits(keyspace) ?? {};
  if (keyBytesMax > 0 && key.length > keyBytesMax)
    return { code: 'HF_KEY_TOO_LARGE', detail: describeExcess('key', key, keyBytesMax) };
  if (writesValue(kind) && valueBytesMax > 0 && value.length > valueBytesMax)
    return { code: 'HF_VALUE_TOO_LARGE', detail: describeExcess('value', value, valueBytesMax) };
  return undefined;
}
