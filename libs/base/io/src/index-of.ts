/** The place in `bytes[start .. end)` where `sought` begins first; -1 when it does not lie in there whole. */
export function readIndexId(bytes: Uint8Array, sought: Uint8Array, start: number, end: number): number {
  const last = end - sought.length;
  for (let at = start; at <= last; at++) {
    let same = 0;
    while (same < sought.length && bytes[at + same] === sought[same]) same++;
    if (same === sought.length) return at;
  }
  return -1;
}
