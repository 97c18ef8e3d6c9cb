import {
  Condition,
  type DataRequestReader,
  isStepKind,
  ProtocolError,
  readTransaction,
  allSteps,
  type Transaction,
  TRANSACTION_STEPS_MAX_V3,
} from '@holdfast/wire';
import { STEPS_VERSION } from '../../log/commands/command.ts';
import type { CommandVersion } from '../../base/format-version.ts';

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

/** The first version of commands that can contain the transaction. */
export function commandVersionFor(transaction: Transaction): CommandVersion {
  const { checks } = transaction;
  const steps = allSteps(transaction);
  const isNew = steps.some(({ kind }) => isStepKind(kind));
  if (isNew || checks.length + steps.length > TRANSACTION_STEPS_MAX_V3) return STEPS_VERSION;
  return checks.some(({ condition }) => condition === Condition.sameRows) ? 3 : 1;
}
