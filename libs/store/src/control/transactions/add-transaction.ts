import { countWhile, decodeInt64 } from '@holdfast/io';
import {
  isStepKind,
  OpKind,
  StepKind,
  type Transaction,
  type TransactionStep,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import { ConditionKind, MutationKind } from '../../log/commands/command.ts';
import { conditionInLog, stepInLog } from '../../log/commands/protocol-numbers.ts';
import { encodeStoredValue } from '../../base/stored-value.ts';

/** What a check or a step usually needs in a command besides its key and its value. */
const PART_BYTES = 64;

/**
 * Adds a transaction and its steps to a command.
 *
 * @param computeExpiry the time of expiry for a time to live
 * @param allChecks with those of other ranges, if this one decides for them
 */
export function addTransaction(
  command: CommandBuilder,
  { checks, success, failure }: Transaction,
  computeExpiry: (ttlMs: number) => number,
  allChecks: Transaction['checks'] = checks,
): void {
  const parts = [...checks, ...success, ...failure];
  command.expect(parts.reduce((sum, { key, value }) => sum + PART_BYTES + key.length + value.length, 0));
  const optimistic = countWhile(allChecks, ({ isOptimistic }) => isOptimistic === true);
  command.transaction(checks.length, success.length, failure.length, optimistic);
  for (const { keyspace, key, condition, revision, value, isRequired } of checks) {
    command.check(keyspace, key, conditionInLog(condition), revision, value, isRequired);
  }
  for (const step of success) addStep(command, step, computeExpiry);
  for (const step of failure) addStep(command, step, computeExpiry);
}

function addStep(
  command: CommandBuilder,
  {
    kind,
    keyspace,
    key,
    value,
    contentType,
    ttlMs,
    lease,
    isRestored,
    omitsResult,
    patchFlags = 0,
    valueBytesMax = 0,
  }: TransactionStep,
  computeExpiry: (ttlMs: number) => number,
): void {
  if (kind === OpKind.put) {
    if (isRestored === true) command.put(keyspace, key, contentType, value, ttlMs);
    else if (lease === undefined)
      command.put(
        keyspace,
        key,
        contentType,
        value,
        computeExpiry(ttlMs),
        ConditionKind.none,
        0,
        omitsResult,
      );
    else command.write(MutationKind.put, keyspace, key, encodeStoredValue(contentType, value, 0, lease));
  } else if (kind === StepKind.patch) {
    const bytesMax = Math.min(valueBytesMax || VALUE_BYTES_MAX, VALUE_BYTES_MAX);
    command.patch(
      keyspace,
      key,
      { contentType, value, expiresAtMs: computeExpiry(ttlMs), lease },
      patchFlags,
      bytesMax,
    );
  } else if (kind === StepKind.result) {
    command.write(MutationKind.result, keyspace, key, value);
  } else if (isStepKind(kind)) {
    command.write(
      stepInLog(kind),
      keyspace,
      key,
      encodeStoredValue(contentType, value, computeExpiry(ttlMs), lease),
    );
  } else if (kind === OpKind.increment) {
    if (lease === undefined) command.increment(keyspace, key, decodeInt64(value), computeExpiry(ttlMs));
    else command.incrementLeased(keyspace, key, decodeInt64(value), lease);
  } else if (kind === OpKind.delete) {
    if (lease === undefined) command.delete(keyspace, key);
    else command.deleteLeased(keyspace, key, lease);
  } else {
    command.get(keyspace, key);
  }
}
