import { copyBytes, decodeUtf8, toHex } from '@holdfast/io';
import { HoldfastError, type Outcome } from '@holdfast/wire';
import type { Codec } from './codec.ts';

/**
 * A stored value that its codec rejects. The only error with a key in its `detail`, because it stays in the
 * application.
 */
export class UnreadableValueError extends HoldfastError {
  override readonly name: string = 'UnreadableValueError';
  /** As text; undefined if its bytes are not UTF-8. */
  readonly key: string | undefined;
  readonly keyBytes: Uint8Array;

  /** @param outcome `applied` if the value is in the result of a write */
  constructor(key: Uint8Array, cause: unknown, outcome: Outcome = 'not_applied') {
    const text = decodeUtf8(key);
    const shown = text === undefined ? `of bytes ${toHex(key)}` : JSON.stringify(text);
    super('HF_BAD_REQUEST', {
      detail: `the value of the key ${shown} cannot be read: ${describeReason(cause)}`,
      cause,
      outcome,
    });
    this.key = text;
    this.keyBytes = copyBytes(key);
  }
}

/** @throws UnreadableValueError when the codec rejects the bytes. */
export function readValue<T>(codec: Codec<T>, key: Uint8Array, value: Uint8Array): T {
  try {
    return codec.decode(value);
  } catch (cause) {
    throw new UnreadableValueError(key, cause);
  }
}

/**
 * Sets the value of a row, an event or a result. If it cannot be decoded, access to `value` throws the
 * UnreadableValueError, and everything else is available. One bad value therefore does not end a scan or a watch.
 */
export function fillValue<T, R extends { value: T | undefined }>(
  holder: R,
  codec: Codec<T>,
  key: Uint8Array,
  value: Uint8Array,
  outcome?: Outcome,
): R & { value: T } {
  try {
    holder.value = codec.decode(value);
  } catch (cause) {
    const error = new UnreadableValueError(key, cause, outcome);
    const get = (): never => {
      throw error;
    };
    Object.defineProperty(holder, 'value', { enumerable: true, get });
  }
  return holder as R & { value: T };
}

function describeReason(cause: unknown): string {
  if (cause instanceof HoldfastError) return cause.detail ?? cause.message;
  return cause instanceof Error ? cause.message : String(cause);
}
