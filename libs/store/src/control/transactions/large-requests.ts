import {
  isLargeTransaction,
  readTransaction,
  type TransactionMessage,
  TransactionMessageKind,
} from '@holdfast/wire';
import { decodeWantedClaims, SMALL_CLAIMS_MAX } from '../unique/claim-messages.ts';
import { decodeMemberParts } from './member-parts.ts';

/** Whether a request to a range needs `LARGE_TRANSACTION_VERSION`. It decodes the request, so ask only for an older version. */
export function isLargeRequest({ kind, content }: TransactionMessage): boolean {
  if (content.length === 0) return false;
  switch (kind) {
    case TransactionMessageKind.prepare:
      return decodeMemberParts(content).some(({ transaction }) => isLargeTransaction(transaction));
    case TransactionMessageKind.claim:
      return decodeWantedClaims(content).length > SMALL_CLAIMS_MAX;
    case TransactionMessageKind.fence:
    case TransactionMessageKind.read:
    case TransactionMessageKind.reserve:
      return isLargeTransaction(readTransaction(content));
    default:
      return false;
  }
}
