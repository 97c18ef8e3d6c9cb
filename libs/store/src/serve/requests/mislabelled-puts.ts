/** Refuses JSON that arrives without its media type. */
import { keyText } from '@holdfast/io';
import {
  type DataRequestReader,
  isStatementStep,
  OpKind,
  StepKind,
  type TransactionStep,
} from '@holdfast/wire';
import { isMislabelled, isSuspect, type TypedValue } from '../../base/mislabelled-json.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import type { Excess } from './keyspace-limits.ts';

/** Whether a step stores a value that {@link isSuspect}. Records of the cluster, statements and results are JSON without a type. */
export function isSuspectStep(step: TransactionStep): boolean {
  return (
    step.keyspace !== SYSTEM_KEYSPACE &&
    step.isRestored !== true &&
    step.kind !== StepKind.result &&
    !isStatementStep(step) &&
    isSuspect(step)
  );
}

/** The refusal of a value that {@link isSuspect}. Without an index in its keyspace, only that of a form is refused. */
export function refuseSuspect(put: TypedValue, isIndexed: boolean): Excess | undefined {
  const isForm = /^[^;]*form/i.test(keyText(put.contentType));
  if (!(isForm || isIndexed) || !isMislabelled(put)) return undefined;
  const label = put.contentType.length === 0 ? 'no media type' : 'a type of text';
  const type = isForm ? 'the media type of a form' : `${label} in a keyspace with an index`;
  const detail = `the value is JSON, but has ${type}, so queries and indexes would not see its fields. Send it as application/json (curl --json, or holdfast put --content-type application/json), or as application/octet-stream if it is not a document`;
  return { code: 'HF_BAD_REQUEST', detail };
}

/** The refusal of a put, if it needs one. @param range that of its key; undefined in a leaderless keyspace, which has no indexes */
export function findMislabelled(
  reader: DataRequestReader,
  op: number,
  range?: RangeDescriptor,
): Excess | undefined {
  if (reader.kind(op) !== OpKind.put) return undefined;
  const put = { contentType: reader.contentType(op), value: reader.value(op) };
  if (!isSuspect(put)) return undefined;
  return refuseSuspect(
    put,
    range?.indexes.some(({ keyspace }) => keyspace === reader.keyspaceId(op)) === true,
  );
}
