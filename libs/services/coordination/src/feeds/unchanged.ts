import { decodeUtf8, equalBytes } from '@holdfast/io';
import { JSON_DEPTH_MAX, parseExactJson } from '@holdfast/json';
import { isJsonType } from '@holdfast/wire';
import type { FeedEvent, Version } from './events.ts';

/** False for a write of the same value. JSON is compared by its meaning, because a worker can order and format members differently. */
export function changesValue({ old, new: current }: Pick<FeedEvent, 'old' | 'new'>): boolean {
  if (old === undefined || current === undefined || !equalBytes(old.contentType, current.contentType))
    return true;
  if (equalBytes(old.value, current.value)) return false;
  if (!isJsonType(decodeUtf8(old.contentType) ?? '')) return true;
  const parse = ({ value }: Version): unknown => parseExactJson(decodeUtf8(value) ?? '');
  try {
    return !isSameJson(parse(old), parse(current), JSON_DEPTH_MAX);
  } catch {
    // Invalid JSON, or a number that a double would round. An event too many is better than a missing one.
    return true;
  }
}

function isSameJson(a: unknown, b: unknown, depthLeft: number): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  if (depthLeft === 0 || Array.isArray(a) !== Array.isArray(b)) return false;
  const members = Object.entries(a);
  return (
    members.length === Object.keys(b).length &&
    members.every(
      ([name, value]) => Object.hasOwn(b, name) && isSameJson(value, Reflect.get(b, name), depthLeft - 1),
    )
  );
}
