import {
  type DataRequestReader,
  describeExcess,
  type ErrorCode,
  isTransaction,
  type Keyspace,
  mayCreateKey,
  OpKind,
  type StepKind,
  type TransactionStep,
  allSteps,
  atStep,
  writesValue,
} from '@holdfast/wire';
import { withoutDeleteStatements } from '@holdfast/expression';
import { toTransaction } from '../../base/peers/to-transaction.ts';
import type { Catalog } from '../../control/membership/catalog.ts';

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
 */
export function findExcess(
  reader: DataRequestReader,
  op: number,
  keyspaces: Pick<Catalog, 'getLimits' | 'findFull' | 'findRecovering'>,
): Excess | undefined {
  const kind = reader.kind(op);
  if (!isTransaction(kind)) {
    const step = { kind, keyspace: reader.keyspaceId(op), key: reader.key(op), value: reader.value(op) };
    return (
      excessOfStep(step, keyspaces.getLimits) ??
      findQuotaExcess(step, keyspaces) ??
      findRecovering([step], keyspaces)
    );
  }
  const steps = allSteps(toTransaction(reader, op) ?? { success: [], failure: [] });
  let storing: ReadonlySet<TransactionStep> | undefined;
  for (const step of steps) {
    if (step.isRestored === true) continue;
    const excess = excessOfStep(step, keyspaces.getLimits);
    if (excess !== undefined) return atStep(excess, steps.indexOf(step), steps.length);
    const ofQuota = findQuotaExcess(step, keyspaces);
    if (ofQuota === undefined || !(storing ??= new Set(withoutDeleteStatements(steps))).has(step)) continue;
    // The caller of a queue has not listed its steps.
    return step.needsQuota === true ? ofQuota : atStep(ofQuota, steps.indexOf(step), steps.length);
  }
  return findRecovering(steps, keyspaces) && findRecovering(withoutDeleteStatements(steps), keyspaces);
}

function findRecovering(
  steps: readonly Pick<Written, 'kind' | 'keyspace'>[],
  keyspaces: Pick<Catalog, 'findRecovering'>,
): Excess | undefined {
  for (const { kind, keyspace } of steps) {
    const detail = mayCreateKey(kind) ? keyspaces.findRecovering(keyspace) : undefined;
    if (detail !== undefined) return { code: 'HF_CONFLICT', detail };
  }
  return undefined;
}

/** In a companion, only new messages are refused: queues must be drained, feeds must not lose events, and locks must keep working. */
function findQuotaExcess(
  { kind, keyspace, needsQuota }: Pick<Written, 'kind' | 'keyspace'> & Pick<TransactionStep, 'needsQuota'>,
  keyspaces: Pick<Catalog, 'findFull'>,
): Excess | undefined {
  const full = mayCreateKey(kind) || kind === OpKind.changeSet ? keyspaces.findFull(keyspace) : undefined;
  if (full === undefined || (full.id !== keyspace && needsQuota !== true)) return undefined;
  const detail = `the keys, values and messages of the keyspace ${full.name} exceed its quota of ${full.quotaBytes} bytes: delete some, or have the quota raised`;
  return { code: 'HF_KEYSPACE_FULL', detail };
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
