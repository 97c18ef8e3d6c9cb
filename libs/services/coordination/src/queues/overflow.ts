/**
 * A body that is too large for the row of a message is stored once, in overflow rows. The message has a short form of it, which
 * listings show, and a receive returns the whole body. The rows are deleted by the transaction that finishes the message.
 */
import { concatBytes, decodeUtf8, utf8 } from '@holdfast/io';
import { OpKind, VALUE_BYTES_MAX } from '@holdfast/wire';
import type { Call } from '../rows/call.ts';
import { type Place, toSortable } from '../rows/keys.ts';
import type { QueueKeys } from './queue-keys.ts';

const NONCE_DIGITS = 16;

/**
 * The id of the overflow rows of a body.
 *
 * @param nonce sixteen random hexadecimal digits
 * @param bytes the size of the body, below 16 MiB
 */
export function formatOverflow(nonce: string, bytes: number): string {
  return nonce + toSortable(bytes, 6);
}

/** The size of the body, in bytes; 0 without overflow rows. */
export function readOverflowBytes(overflow: string | undefined): number {
  return overflow === undefined ? 0 : Number.parseInt(overflow.slice(NONCE_DIGITS), 16);
}

/** Each row but the last has `VALUE_BYTES_MAX` bytes of the body. */
export function listOverflowRows(keys: QueueKeys, overflow: string): readonly Place[] {
  const length = Math.ceil(readOverflowBytes(overflow) / VALUE_BYTES_MAX);
  return Array.from({ length }, (_, part) => keys.in('overflow', `${overflow}/${part}`));
}

/** Reads the whole body; undefined if the message has been finished. */
export async function readOverflow(
  keys: QueueKeys,
  overflow: string,
  call: Call,
): Promise<string | undefined> {
  const parts = await Promise.all(
    listOverflowRows(keys, overflow).map(({ keyspace, key }) =>
      call.execute({ kind: OpKind.get, keyspace, key: utf8(key) }),
    ),
  );
  return parts.every(({ found }) => found)
    ? decodeUtf8(concatBytes(parts.map(({ value }) => value)))
    : undefined;
}
