/** A block of rows as the body of `POST …/keys`: an object with the value of each key. */
import { briefBytes, decodeUtf8, utf8 } from '@holdfast/io';
import { Char, skipPlain, skipSpace } from '@holdfast/json';
import { RowBlockReader } from '@holdfast/wire';

/** How a stored value of JSON goes on after its flags. */
const JSON_HEAD = utf8('\x10application/json');

/** Whether the object keeps the bytes of all rows: their values are JSON, and their keys are text that needs no escapes. */
export function fitsValueObject(block: Uint8Array): boolean {
  for (const rows = new RowBlockReader(block); rows.next();) {
    const { keyStart, valueStart, contentStart, valueEnd } = rows;
    for (let i = 0; i < JSON_HEAD.length; i++) if (block[valueStart + 1 + i] !== JSON_HEAD[i]) return false;
    // White space around a value would belong to the object.
    if (skipSpace(block, contentStart, valueEnd) > contentStart) return false;
    if (skipSpace(block, valueEnd - 1, valueEnd) === valueEnd) return false;
    let bits = 0;
    for (let at = keyStart; at < valueStart; at++) bits |= block[at];
    if (skipPlain(block, keyStart, valueStart) < valueStart) return false;
    if (bits >= 0x80 && decodeUtf8(rows.key) === undefined) return false;
  }
  return true;
}

/** @param block has valid JSON, and {@link fitsValueObject} */
export function encodeValues(block: Uint8Array): Uint8Array {
  // The head of a row is longer than the punctuation of a member.
  const body = briefBytes(block.length);
  let at = 0;
  for (const rows = new RowBlockReader(block); rows.next();) {
    const { keyStart, valueStart, contentStart, valueEnd } = rows;
    body[at] = at === 0 ? Char.openObject : Char.comma;
    body[at + 1] = Char.quote;
    at += 2;
    for (let from = keyStart; from < valueStart; from++) body[at++] = block[from];
    body[at++] = Char.quote;
    body[at++] = Char.colon;
    body.set(block.subarray(contentStart, valueEnd), at);
    at += valueEnd - contentStart;
  }
  body[at] = Char.closeObject;
  return body.subarray(0, at + 1);
}
