import type { OpResult } from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';
import { single } from '../../core/request-options.ts';
import { valueMembers } from '../values/json-value.ts';

/** More than any context has: 32 revisions. */
const CONTEXT = /^[\w-]{1,512}$/;

/** `Holdfast-Context` of a write. @throws HoldfastError HF_BAD_REQUEST. */
export function parseContext(header: string | string[] | undefined): Uint8Array | undefined {
  if (header === undefined) return undefined;
  const text = single(header, 'Holdfast-Context') ?? '';
  if (!CONTEXT.test(text)) {
    const detail = 'Holdfast-Context is not one that a response had';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  return Buffer.from(text, 'base64url');
}

/** Header fields for the context of a result, if it has one: names and values, alternating. */
export function contextFields({ context }: Pick<OpResult, 'context'>): readonly string[] {
  if (context.length === 0) return [];
  const { buffer, byteOffset, byteLength } = context;
  return ['Holdfast-Context', Buffer.from(buffer, byteOffset, byteLength).toString('base64url')];
}

/** Several values of one key, from the first written to the last. */
export function concurrentJson(result: OpResult, asBase64: boolean): Buffer {
  const values: string[] = [];
  const rows = result.rows();
  while (rows.next()) {
    const { expiresAtMs } = rows;
    const expiry = expiresAtMs === 0 ? '' : `"expires_at":"${new Date(expiresAtMs).toISOString()}",`;
    values.push(
      `{"revision":${rows.revision},${expiry}${valueMembers(rows.value, rows.contentType, asBase64)}}`,
    );
  }
  return Buffer.from(`{"values":[${values.join(',')}]}`);
}
