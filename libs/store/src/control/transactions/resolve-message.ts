import { EMPTY_BYTES, maxKey, minKey } from '@holdfast/io';
import { type TransactionMessage, TransactionMessageKind } from '@holdfast/wire';
import { Resolution } from '../../log/commands/command.ts';
import type { DecidedTransaction } from '../../range/state/transactions/records.ts';

/** How long a range may take to carry out a decision, in milliseconds, before it is reminded. */
export const REMIND_MS = 1000;

/**
 * Ends the locks of a transaction.
 * @param keys in one range as far as this node knows, in any order. The receiver tells from the least and the greatest one whether
 * a split has given some of them to another range
 * @param decided undefined: nothing is written
 */
export function resolveMessage(
  keys: readonly Uint8Array[],
  transaction: Uint8Array,
  decided: DecidedTransaction | undefined,
): TransactionMessage & { readonly kind: typeof TransactionMessageKind.resolve } {
  const { resolution, revision } = toResolution(decided);
  return {
    kind: TransactionMessageKind.resolve,
    key: keys.reduce(minKey),
    lastKey: keys.reduce(maxKey),
    transaction,
    anchor: EMPTY_BYTES,
    revision,
    resolution,
    refusal: undefined,
    deadlineMs: REMIND_MS,
    waits: false,
    content: EMPTY_BYTES,
  };
}

/** How a transaction ends in other ranges. @param decided undefined: they write nothing */
export function toResolution(
  decided: DecidedTransaction | undefined,
): Pick<TransactionMessage, 'resolution' | 'revision'> {
  if (decided === undefined) return { resolution: Resolution.dropped, revision: 0 };
  const { succeeded, revision } = decided;
  return { resolution: succeeded ? Resolution.success : Resolution.failure, revision };
}
