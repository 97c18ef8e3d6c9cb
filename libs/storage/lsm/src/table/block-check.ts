import { loadU32 } from '@holdfast/io';
import { KEY_BYTES_MAX } from '../limits.ts';
import { keyHead } from '../read/compare.ts';
import { RESTART_BYTES, REVISION_BYTES, TAIL_BYTES } from './block-writer.ts';

/**
 * Whether `data[start .. end)` is a block as {@link BlockWriter} describes it. Called once for each block that is
 * loaded, after its checksum. The checksum proves that the bytes are those that were written; this check proves that a
 * reader can follow their lengths and offsets without bounds checks. So every search ends, and no key or value exceeds
 * its block. `verifyTable` checks the order of keys.
 *
 * Costs two fifths of the checksum of the same block: 0.4 us for 4 KiB.
 */
export function isBlock(data: Uint8Array, start: number, end: number): boolean {
  const length = end - start;
  if (length < TAIL_BYTES + RESTART_BYTES) return false;
  const restarts = loadU32(data, end - 4);
  const common = loadU32(data, end - TAIL_BYTES);
  if (restarts < 1 || restarts * RESTART_BYTES > length - TAIL_BYTES) return false;
  const entriesEnd = end - TAIL_BYTES - RESTART_BYTES * restarts;
  const headsAt = entriesEnd + 4 * restarts;
  let restart = 0;
  let restartAt = start + loadU32(data, entriesEnd);
  let keyLength = 0;
  let at = start;
  while (at < entriesEnd) {
    const isRestart = at === restartAt;
    let shared = data[at++]!;
    let unshared = data[at++]!;
    let valueAndKind = data[at++]!;
    if ((shared | unshared | valueAndKind) >= 0x80) {
      at -= 3;
      // Up to five bytes each, as unsigned numbers. Values that are too large exceed the block.
      for (let i = 0; i < 3; i++) {
        let value = 0;
        let shift = 0;
        let byte = 0x80;
        for (; byte >= 0x80 && shift < 35; shift += 7) {
          byte = data[at++]!;
          value = (value | ((byte & 0x7f) << shift)) >>> 0;
        }
        if (byte >= 0x80) return false;
        if (i === 0) shared = value;
        else if (i === 1) unshared = value;
        else valueAndKind = value;
      }
    }
    if (shared > keyLength) return false;
    keyLength = shared + unshared;
    if (keyLength < 1 || keyLength > KEY_BYTES_MAX) return false;
    const keyAt = at + REVISION_BYTES;
    at = keyAt + unshared + (valueAndKind >>> 1);
    if (at > entriesEnd) return false;
    if (!isRestart) continue;
    const head = loadU32(data, headsAt + 4 * restart);
    if (shared > 0 || common > keyLength || keyHead(data, keyAt + common, keyAt + keyLength) !== head)
      return false;
    restart++;
    restartAt = restart < restarts ? start + loadU32(data, entriesEnd + 4 * restart) : -1;
  }
  return restart === restarts;
}
