import type { Operation, OpResult } from '@holdfast/client';
import type { Problem } from '@holdfast/http';
import { findReturned, OpKind } from '@holdfast/wire';
import { readCounter, servedText } from '../keys/key-reply.ts';
import { returnedMembers } from '../values/patch.ts';
import { valueMembers } from '../values/json-value.ts';
import { lifetimeMember } from '../values/lifetime.ts';

/** The result of a successful operation of a batch as a JSON object. */
export function resultText(operation: Operation, result: OpResult): string {
  const head = formatHead(operation, result);
  return operation.kind === OpKind.get
    ? `${head},${valueMembers(result.value, result.contentType)}}`
    : `${head}${formatReturned(operation, result, false)}}`;
}

/** {@link resultText} for a batch with `details`. */
export function detailedText(operation: Operation, result: OpResult): string {
  const head = formatHead(operation, result) + detailMembers(operation, result);
  if (operation.kind !== OpKind.get) return `${head}${formatReturned(operation, result, true)}}`;
  const { value, contentType } = result;
  const type = JSON.stringify(encoded(contentType, 'latin1'));
  return `${head}${lifetimeMember(result)},"content_type":${type},"base64":"${encoded(value, 'base64')}"}`;
}

/** The details that a key without a value has too, each after a comma. */
export function detailMembers({ consistency }: Operation, result: OpResult): string {
  const { context } = result;
  const served = `,"consistency":"${servedText(consistency, result)}"`;
  return context.length === 0 ? served : `${served},"context":"${encoded(context, 'base64url')}"`;
}

/** @param details further members, each after a comma */
export function failureText(problem: Problem, details: string): string {
  return `{"status":${problem.status},"problem":${JSON.stringify(problem)}${details}}`;
}

function formatReturned(operation: Operation, result: OpResult, asBase64: boolean): string {
  return findReturned(operation) === undefined ? '' : returnedMembers(result, asBase64);
}

/** Everything but a value that was read and the closing brace. */
function formatHead({ kind, returnExisted }: Operation, result: OpResult): string {
  const { revision, replayed, found } = result;
  const head = `{"status":200,"revision":${revision}${replayed ? ',"replayed":true' : ''}`;
  if (kind === OpKind.increment) return `${head},"value":${readCounter(result)}`;
  return returnExisted === true ? `${head},"existed":${found}` : head;
}

function encoded({ buffer, byteOffset, byteLength }: Uint8Array, encoding: BufferEncoding): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString(encoding);
}
