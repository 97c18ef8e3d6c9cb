import { assert, EMPTY_BYTES, equalBytes, utf8 } from '@holdfast/io';
import {
  Char,
  JSON_DEPTH_MAX,
  skipColon,
  skipPlain,
  skipPlainWords,
  skipSpace,
  skipString,
  skipValue,
  toWords,
  unescapeString,
} from '@holdfast/json';
import type { JsonPath } from './json-path.ts';

/** Like every failure of the scanner, it is negative. */
const NOT_JSON = -1;

/** The next steps of all paths with a common beginning. */
interface PathNode {
  /** Number of the path that ends here; -1 = none. */
  field: number;
  readonly members: { readonly name: Uint8Array; readonly node: PathNode }[];
  readonly items: { readonly position: number; readonly node: PathNode }[];
  /** Numbers of all paths that end here or further down. */
  readonly fields: number[];
}

/**
 * Finds the values of some paths in documents, in one pass and without creating objects. If a name is repeated, the
 * last member counts, as for `JSON.parse`. A field is missing when its parent is missing or has another type.
 *
 * Positions are those of the last document.
 */
export class FieldReader {
  readonly #root: PathNode = newNode();
  readonly #starts: Int32Array;
  readonly #ends: Int32Array;
  #bytes: Uint8Array = EMPTY_BYTES;
  #end = 0;
  /** A second view of the memory of `#bytes` if that contains many documents; else empty. */
  #words = toWords(EMPTY_BYTES);

  constructor(paths: readonly JsonPath[]) {
    this.#starts = new Int32Array(paths.length);
    this.#ends = new Int32Array(paths.length);
    for (const [field, path] of paths.entries()) this.#add(path, field);
  }

  /**
   * Reads the document `bytes[start .. end)`.
   *
   * @param envelope the levels of objects and arrays that enclose stored values, and do not count towards their depth
   * @returns false when it is not JSON and therefore has no fields
   */
  read(bytes: Uint8Array, start = 0, end = bytes.length, envelope = 0): boolean {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#words = toWords(bytes);
    }
    this.#end = end;
    this.#forget();
    const behind = this.#value(skipSpace(bytes, start, end), this.#root, 0 - envelope);
    if (behind >= 0 && skipSpace(bytes, behind, end) === end) return true;
    this.#forget();
    return false;
  }

  /** Position of the field's value; -1 when it is missing. */
  start(field: number): number {
    return this.#starts[field];
  }

  /** Position after the field's value. */
  end(field: number): number {
    return this.#ends[field];
  }

  /** Sets the position of a field that was found in another way. */
  place(field: number, start: number, end: number): void {
    this.#starts[field] = start;
    this.#ends[field] = end;
  }

  /** A loop, because `fill` costs a native call per document. */
  #forget(): void {
    const starts = this.#starts;
    for (let field = 0; field < starts.length; field++) starts[field] = -1;
  }

  #add(path: JsonPath, field: number): void {
    let node = this.#root;
    node.fields.push(field);
    for (const step of path) {
      node = typeof step === 'string' ? memberNode(node, nameBytes(step)) : itemNode(node, step);
      node.fields.push(field);
    }
    assert(node.field === -1, 'each path is asked for once');
    node.field = field;
  }

  #value(at: number, node: PathNode, depth: number): number {
    if (at >= this.#end) return NOT_JSON;
    const opening = this.#bytes[at];
    let end: number;
    if (opening === Char.openObject && node.members.length > 0) end = this.#members(at, node, depth);
    else if (opening === Char.openArray && node.items.length > 0) end = this.#items(at, node, depth);
    else end = opening === Char.quote ? this.#string(at) : skipValue(this.#bytes, at, this.#end, depth);
    if (node.field !== -1) this.place(node.field, at, end);
    return end;
  }

  #string(at: number): number {
    const bytes = this.#bytes;
    const end = this.#end;
    if (this.#words.length === 0) return skipString(bytes, at, end);
    const next = skipPlainWords(this.#words, bytes, at + 1, end);
    if (next < end && bytes[next] === Char.quote) return next + 1;
    // Continues after the plain part, as if the string began there.
    return skipString(bytes, next - 1, end);
  }

  #members(at: number, { members }: PathNode, depth: number): number {
    if (depth >= JSON_DEPTH_MAX) return NOT_JSON;
    const bytes = this.#bytes;
    const end = this.#end;
    let next = skipSpace(bytes, at + 1, end);
    if (next < end && bytes[next] === Char.closeObject) return next + 1;
    for (;;) {
      if (next >= end || bytes[next] !== Char.quote) return NOT_JSON;
      const name = next + 1;
      next = skipPlain(bytes, name, end);
      let wanted: PathNode | undefined;
      if (next < end && bytes[next] === Char.quote) {
        wanted = memberAt(bytes, name, next++, members);
      } else {
        next = skipString(bytes, name - 1, end);
        if (next < 0) return NOT_JSON;
        const text = unescapeString(bytes, name, next - 1);
        wanted = memberAt(text, 0, text.length, members);
      }
      next = skipColon(bytes, next, end);
      if (next < 0) return NOT_JSON;
      if (wanted === undefined) {
        next = bytes[next] === Char.quote ? this.#string(next) : skipValue(bytes, next, end, depth + 1);
      } else {
        for (const field of wanted.fields) this.#starts[field] = -1;
        next = this.#value(next, wanted, depth + 1);
      }
      if (next < 0) return NOT_JSON;
      next = skipSpace(bytes, next, end);
      if (next >= end) return NOT_JSON;
      if (bytes[next] === Char.closeObject) return next + 1;
      if (bytes[next] !== Char.comma) return NOT_JSON;
      next = skipSpace(bytes, next + 1, end);
    }
  }

  #items(at: number, { items }: PathNode, depth: number): number {
    if (depth >= JSON_DEPTH_MAX) return NOT_JSON;
    const bytes = this.#bytes;
    const end = this.#end;
    let next = skipSpace(bytes, at + 1, end);
    if (next < end && bytes[next] === Char.closeArray) return next + 1;
    for (let position = 0; ; position++) {
      const wanted = items.find((item) => item.position === position)?.node;
      next =
        wanted === undefined ? skipValue(bytes, next, end, depth + 1) : this.#value(next, wanted, depth + 1);
      if (next < 0) return NOT_JSON;
      next = skipSpace(bytes, next, end);
      if (next >= end) return NOT_JSON;
      if (bytes[next] === Char.closeArray) return next + 1;
      if (bytes[next] !== Char.comma) return NOT_JSON;
      next = skipSpace(bytes, next + 1, end);
    }
  }
}

/** The bytes that `unescapeString` returns for this name, also if it has a lone surrogate. */
function nameBytes(name: string): Uint8Array {
  return name.isWellFormed() ? utf8(name) : unescapeString(utf8(JSON.stringify(name).slice(1, -1)));
}

function newNode(): PathNode {
  return { field: -1, members: [], items: [], fields: [] };
}

function memberNode(node: PathNode, name: Uint8Array): PathNode {
  const known = node.members.find((member) => equalBytes(member.name, name));
  if (known !== undefined) return known.node;
  const member = { name, node: newNode() };
  node.members.push(member);
  return member.node;
}

function itemNode(node: PathNode, position: number): PathNode {
  const known = node.items.find((item) => item.position === position);
  if (known !== undefined) return known.node;
  const item = { position, node: newNode() };
  node.items.push(item);
  return item.node;
}

/** The member with the name `bytes[start .. end)`. */
function memberAt(
  bytes: Uint8Array,
  start: number,
  end: number,
  members: PathNode['members'],
): PathNode | undefined {
  for (const { name, node } of members) {
    if (end - start === name.length && isAt(bytes, start, name)) return node;
  }
  return undefined;
}

function isAt(bytes: Uint8Array, start: number, name: Uint8Array): boolean {
  for (let i = 0; i < name.length; i++) if (bytes[start + i] !== name[i]) return false;
  return true;
}
