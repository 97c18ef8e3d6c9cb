import { briefBytes, decodeUtf8, equalBytes, utf8 } from '@holdfast/io';
import { Char, skipPlain, skipSpace } from '@holdfast/json';
import type { RequestedCheck, RequestedStep, TransactionOperation } from '@holdfast/transport';
import { Condition, OpKind } from '@holdfast/wire';

const JSON_TYPE = utf8('application/json');
/** Two quotes, a colon, and a comma or the closing brace. */
const MEMBER_BYTES = 4;

/**
 * The body of `POST …/keys`: an object with the value of each key. Undefined unless that route does the same as the transaction, and
 * keeps its bytes: it has puts of JSON that need no results, and either no checks or one for each put, that its key is absent.
 *
 * Invariant: such puts have different keys, and their transaction has no fences or messages.
 */
export function encodeValues({
  transaction,
}: Pick<TransactionOperation, 'transaction'>): Uint8Array | undefined {
  const { checks, success, failure } = transaction;
  const isAbsent = ({ keyspace, key, condition }: RequestedCheck, i: number): boolean =>
    keyspace === undefined && condition === Condition.absent && equalBytes(key, success[i].key);
  if (success.length === 0 || failure.length > 0) return undefined;
  let length = 1;
  for (const step of success) {
    if (!isMember(step) || step.ttlMs !== success[0].ttlMs) return undefined;
    length += MEMBER_BYTES + step.key.length + step.value.length;
  }
  if (checks.length > 0 && (checks.length !== success.length || !checks.every(isAbsent))) return undefined;
  const body = briefBytes(length);
  let at = 0;
  for (const { key, value } of success as readonly Member[]) {
    body[at] = at === 0 ? Char.openObject : Char.comma;
    body[at + 1] = Char.quote;
    body.set(key, at + 2);
    at += MEMBER_BYTES + key.length;
    body[at - 2] = Char.quote;
    body[at - 1] = Char.colon;
    body.set(value, at);
    at += value.length;
  }
  body[at] = Char.closeObject;
  return body;
}

type Member = RequestedStep & { readonly value: Uint8Array };

function isMember(step: RequestedStep): step is Member {
  const { kind, key, value, contentType } = step;
  if (kind !== OpKind.put || step.omitsResult !== true || value === undefined || contentType === undefined)
    return false;
  if ((step.keyspace ?? step.patchFlags ?? step.lease) !== undefined || !equalBytes(contentType, JSON_TYPE))
    return false;
  // White space around a value would belong to the object.
  const isTrimmed =
    skipSpace(value, 0, 1) === 0 && skipSpace(value, value.length - 1, value.length) < value.length;
  return isTrimmed && isName(key);
}

/** Whether the key is text that needs no escapes. */
function isName(key: Uint8Array): boolean {
  let bits = 0;
  for (const byte of key) bits |= byte;
  return skipPlain(key, 0, key.length) === key.length && (bits < 0x80 || decodeUtf8(key) !== undefined);
}
