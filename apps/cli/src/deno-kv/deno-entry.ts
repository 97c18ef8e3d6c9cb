import { TTL_MS_MAX } from '@holdfast/client';
import { type KvValue, toStoredForm, ValueEncoding } from '@holdfast/deno-kv';
import type { Numbered } from '../rows/import-rows.ts';
import { UsageError } from '../usage-error.ts';

/** A key and value of Deno KV as a row. @param line its number, from 1 */
export function toRow(key: Uint8Array, value: KvValue, line: number, expiresAtMs?: number): Numbered {
  const { contentType, value: bytes } = toStoredForm(value);
  const entry = {
    key: Buffer.from(key),
    bytes: Buffer.from(bytes),
    contentType: Buffer.from(contentType).toString('latin1'),
    // Longer times are as good as none, and the cluster rejects them.
    expiresAtMs:
      expiresAtMs !== undefined && expiresAtMs - Date.now() <= TTL_MS_MAX
        ? expiresAtMs
        : Number.POSITIVE_INFINITY,
  };
  return { entry, line };
}

/** @throws UsageError for an encoding of a later version */
export function toEncoding(encoding: number): ValueEncoding {
  const known = Object.values(ValueEncoding).find((value) => value === encoding);
  if (known === undefined) throw new UsageError(`a value has the encoding ${encoding}, which is not known`);
  return known;
}
