import { BytesMap, EMPTY_BYTES, equalBytes, maxKey } from '@holdfast/io';
import type { TouchedKey } from '@holdfast/wire';
import { DATA_KEY_PREFIX_BYTES, decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import { readDeleteEnd, MutationKind } from '../../../log/commands/command.ts';
import { type AtomicMutation, findResult } from './atomic-mutation.ts';

/**
 * All keys of a mutation without duplicates, beginning with the one that determined its range. For a deletion: its
 * interval. For a transaction with a result: only the key of that step. For one without results: only its greatest key, by which a
 * repetition finds its range.
 */
export function touchedKeys({
  kind,
  votes,
  omitsResults,
  checks,
  success,
  failure,
}: AtomicMutation): readonly TouchedKey[] {
  if (kind === MutationKind.deleteRange) {
    const [{ key, value }] = success;
    const end = readDeleteEnd(value);
    const prefix = (treeKey: Uint8Array): Uint8Array => treeKey.subarray(0, DATA_KEY_PREFIX_BYTES);
    const endKey = equalBytes(prefix(end), prefix(key)) ? decodeUserKey(end) : EMPTY_BYTES;
    return [{ ...touched(key), endKey }];
  }
  if (kind !== MutationKind.transaction) return [touched(success[0].key)];
  const result = findResult({ success });
  if (result !== undefined) return [touched(result.key)];
  if (omitsResults === true) return [touched([...checks, ...success].map(({ key }) => key).reduce(maxKey))];
  const keys = new BytesMap<TouchedKey>();
  for (const list of [checks, success, failure, votes?.keys ?? []]) {
    for (const { key } of list) keys.getOrInsertComputed(key, touched);
  }
  return keys.values();
}

function touched(key: Uint8Array): TouchedKey {
  return { keyspace: decodeKeyspaceId(key), key: decodeUserKey(key), endKey: EMPTY_BYTES };
}
