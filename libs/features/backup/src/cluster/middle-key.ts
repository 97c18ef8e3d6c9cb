/** Bytes behind the common beginning of two keys that determine the middle. */
const WEIGHED_BYTES = 6;

/**
 * A key halfway between two others, if keys are distributed evenly between them; undefined when there is none.
 * `user/000000` and `user/999999` give one behind all keys that begin with `user/4`.
 */
export function middleKey(first: Uint8Array, last: Uint8Array): Uint8Array | undefined {
  let common = 0;
  while (common < first.length && first[common] === last[common]) common++;
  const middle = new Uint8Array(common + WEIGHED_BYTES);
  middle.set(first.subarray(0, common));
  let sum = numberAt(first, common) + numberAt(last, common);
  if (numberAt(last, common) - numberAt(first, common) < 2) return undefined;
  sum = Math.floor(sum / 2);
  for (let at = common + WEIGHED_BYTES - 1; at >= common; at--) {
    middle[at] = sum % 256;
    sum = Math.floor(sum / 256);
  }
  return middle;
}

function numberAt(key: Uint8Array, start: number): number {
  let number = 0;
  for (let at = start; at < start + WEIGHED_BYTES; at++) number = number * 256 + (key[at] ?? 0);
  return number;
}
