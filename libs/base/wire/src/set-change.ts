import { encodeUtf8, loadU16, storeU16 } from '@holdfast/io';
import { GrowableBytes } from './growable-bytes.ts';
import { HoldfastError } from './holdfast-error.ts';
import { CHANGED_ELEMENTS_MAX, ELEMENT_BYTES_MAX } from './limits.ts';

/** Which elements of a set go and come. An element in both lists is there afterwards. */
export interface ElementChange {
  readonly remove?: Iterable<string> | undefined;
  readonly add?: Iterable<string> | undefined;
}

/** The same as received: elements in UTF-8. */
export interface ChangedElements {
  readonly removed: readonly Uint8Array[];
  readonly added: readonly Uint8Array[];
}

const HEAD_BYTES = 4;
/** What a change has to be. */
export const ELEMENT_CHANGE_RULE = `a change of a set has 1 to ${CHANGED_ELEMENTS_MAX} elements, each with 1 to ${ELEMENT_BYTES_MAX} bytes of UTF-8`;

/**
 * `u16 removed | u16 added | per element: u16 bytes, element`
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for a change beyond the limits, or without elements
 */
export function encodeSetChange({ remove = [], add = [] }: ElementChange): Uint8Array {
  const [removed, added] = [remove, add].map((elements) => Array.from(new Set(elements), encodeUtf8));
  const elements = [...removed!, ...added!];
  const out = new GrowableBytes(256);
  const head = out.reserve(HEAD_BYTES);
  const isChange = elements.length > 0 && elements.length <= CHANGED_ELEMENTS_MAX;
  for (const element of isChange ? elements : [undefined]) {
    if (element === undefined || element.length === 0 || element.length > ELEMENT_BYTES_MAX)
      throw new HoldfastError('HF_BAD_REQUEST', { detail: ELEMENT_CHANGE_RULE });
    const at = out.reserve(2);
    storeU16(out.bytes, at, element.length);
    out.append(element);
  }
  storeU16(out.bytes, head, removed!.length);
  storeU16(out.bytes, head + 2, added!.length);
  return out.bytes.slice(0, out.length);
}

/** Elements are views. Undefined for other bytes, and for a change beyond the limits, or without elements. */
export function decodeSetChange(bytes: Uint8Array): ChangedElements | undefined {
  if (bytes.length < HEAD_BYTES) return undefined;
  const removed = loadU16(bytes, 0);
  const count = removed + loadU16(bytes, 2);
  if (count === 0 || count > CHANGED_ELEMENTS_MAX) return undefined;
  const elements: Uint8Array[] = [];
  let at = HEAD_BYTES;
  while (elements.length < count) {
    if (at + 2 > bytes.length) return undefined;
    const length = loadU16(bytes, at);
    const end = at + 2 + length;
    if (length === 0 || length > ELEMENT_BYTES_MAX || end > bytes.length) return undefined;
    elements.push(bytes.subarray(at + 2, end));
    at = end;
  }
  if (at < bytes.length) return undefined;
  return { removed: elements.slice(0, removed), added: elements.slice(removed) };
}
