import { base64Url, pureKernels, utf8 } from '@holdfast/io';

/** The maximum number of digests in memory, which take about 50 MB. */
const DIGESTS_MAX = 500_000;
const DIGEST_BYTES = 16;

/**
 * A string that occurs twice; undefined if there is none. If their digests do not fit into the memory, each pass over the values
 * looks at one interval of digests, which has at least half of `digestsMax`.
 *
 * @param read begins a pass
 */
export async function findRepeatedKey(
  read: () => AsyncIterable<unknown> | Iterable<unknown>,
  digestsMax = DIGESTS_MAX,
): Promise<string | undefined> {
  for (let start: string | undefined = ''; start !== undefined;) {
    let end: string | undefined;
    let seen = new Set<string>();
    for await (const key of read()) {
      if (typeof key !== 'string') continue;
      const digest = base64Url(pureKernels.sha256(utf8(key)).subarray(0, DIGEST_BYTES));
      if (digest < start || (end !== undefined && digest >= end)) continue;
      if (seen.has(digest)) return key;
      if (seen.add(digest).size <= digestsMax) continue;
      const lower = [...seen].sort().slice(0, Math.ceil(digestsMax / 2) + 1);
      end = lower.pop();
      seen = new Set(lower);
    }
    start = end;
  }
  return undefined;
}
