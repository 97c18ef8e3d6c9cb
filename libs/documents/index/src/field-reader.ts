import { assert, EMPTY_BYTES, utf8 } from '@holdfast/io';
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
  unescapeInto,
  unescapeString,
} from '@holdfast/json';
import type { JsonPath } from './json-path.ts';
import { findNextName, findStringStop, getWordView } from './plain-scan.ts';

/** Like every failure of the scanner, it is negative. */
const NOT_JSON = -1;
/** The most bytes of JSON for one byte of a name, as in `\u0061`. */
const ESCAPE_BYTES_MAX = 6;
/** The beginning of a string that is read byte by byte. */
const SHORT_STRING_BYTES = 32;

/** The next steps of all paths with a common beginning. */
interface PathNode {
  /** Number of the path that ends here; -1 = none. */
  field: number;
  /** The number of the last document that had this node, and the position of its last value there. */
  document: number;
  start: number;
  /** Sorted by {@link compareName}. */
  readonly members: { readonly name: Uint8Array; readonly node: PathNode }[];
  /** In ascending order. */
  readonly items: { readonly position: number; readonly node: PathNode }[];
  /** Numbers of all paths that end here or further down. */
  readonly fields: number[];
}

/**
 * Finds the values of some paths in documents, in one pass and without creating objects. If a name is repeated, the
 * last member counts, as for `JSON.parse`. A field is missing when its parent is missing or has another type. The time for a
 * member or an element grows only with the logarithm of the number of paths.
 *
 * Positions are those of the last document.
 */
export class FieldReader {
  /** A field of the last document that is missing because it names a member of an array, and the number of steps to that array. */
  memberOfArray: { readonly field: number; readonly steps: number } | undefined;
  readonly #root: PathNode = newNode();
  readonly #starts: Int32Array;
  readonly #ends: Int32Array;
  #bytes: Uint8Array = EMPTY_BYTES;
  #end = 0;
  #document = 0;
  #hasRepeatedMember = false;
  /** A bit for the length of each wanted name at the top level, modulo 32. */
  readonly #nameLengths: number;
  /** Memory for a name with escape sequences. */
  #unescaped: Uint8Array = EMPTY_BYTES;
  /** A second view of the memory of `#bytes` if that contains many documents; else empty. Created for the first long string. */
  #words: Int32Array | undefined;
  /** The same for plain documents. */
  #view: DataView | undefined;

  constructor(paths: readonly JsonPath[]) {
    this.#starts = new Int32Array(paths.length);
    this.#ends = new Int32Array(paths.length);
    for (const [field, path] of paths.entries()) this.#add(path, field);
    this.#nameLengths = this.#root.members.reduce((bits, { name }) => bits | (1 << name.length), 0);
  }

  /**
   * Reads the document `bytes[start .. end)`.
   *
   * @param envelope the levels of objects and arrays that enclose stored values, and do not count towards their depth
   * @returns false when it is not JSON and therefore has no fields
   */
  read(bytes: Uint8Array, start = 0, end = bytes.length, envelope = 0): boolean {
    this.#begin(bytes, end);
    const behind = this.#value(skipSpace(bytes, start, end), this.#root, 0 - envelope);
    const isJson = behind >= 0 && skipSpace(bytes, behind, end) === end;
    if (!isJson) this.#forget();
    else if (this.#hasRepeatedMember) this.#forgetReplaced(this.#root);
    this.#hasRepeatedMember = false;
    return isJson;
  }

  /** Like {@link read} for a document that `isPlainJson` has accepted. It ends at the last member that a path names. */
  readPlain(bytes: Uint8Array, start: number, end: number): void {
    const { field, members } = this.#root;
    if (field !== -1 || start === end || bytes[start] !== Char.openObject) {
      this.read(bytes, start, end);
      return;
    }
    this.#begin(bytes, end);
    const view = (this.#view ??= getWordView(bytes));
    let left = members.length;
    for (let name = skipSpace(bytes, start + 1, end) + 1; left > 0 && name < end;) {
      // The names of a plain document have no escape sequences.
      let next = findStringStop(bytes, view, name, end);
      const mayBeWanted = (this.#nameLengths & (1 << (next - name))) !== 0;
      const wanted = mayBeWanted && next < end ? memberAt(bytes, name, next, members) : undefined;
      next++;
      if (wanted !== undefined) {
        next = this.#value(skipColon(bytes, next, end), wanted, 1);
        left--;
      }
      if (left === 0 || next < 0) return;
      name = findNextName(bytes, view, next, end);
    }
  }

  /** Lets go of the last document. */
  clear(): void {
    this.#begin(EMPTY_BYTES, 0);
    this.#unescaped = EMPTY_BYTES;
  }

  #begin(bytes: Uint8Array, end: number): void {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#words = undefined;
      this.#view = undefined;
    }
    this.#end = end;
    this.#document++;
    this.memberOfArray = undefined;
    this.#forget();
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

  /** Forgets the fields that were found in an earlier value of a repeated member. */
  #forgetReplaced(parent: PathNode): void {
    for (const { node } of [...parent.members, ...parent.items]) {
      if (node.document === this.#document && node.start > parent.start) this.#forgetReplaced(node);
      else for (const field of node.fields) this.#starts[field] = -1;
    }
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
    if (node.document === this.#document) this.#hasRepeatedMember = true;
    node.document = this.#document;
    node.start = at;
    const opening = this.#bytes[at];
    if (opening === Char.openArray && node.members.length > 0)
      this.memberOfArray ??= { field: node.members[0].node.fields[0], steps: depth };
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
    const shortEnd = Math.min(end, at + SHORT_STRING_BYTES);
    let next = skipPlain(bytes, at + 1, shortEnd);
    if (next === shortEnd && (this.#words ??= toWords(bytes)).length > 0)
      next = skipPlainWords(this.#words, bytes, next, end);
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
        wanted = this.#escapedMember(name, next - 1, members);
      }
      next = skipColon(bytes, next, end);
      if (next < 0) return NOT_JSON;
      if (wanted === undefined) {
        next = bytes[next] === Char.quote ? this.#string(next) : skipValue(bytes, next, end, depth + 1);
      } else {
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

  #escapedMember(start: number, end: number, members: PathNode['members']): PathNode | undefined {
    if (end - start > ESCAPE_BYTES_MAX * members[members.length - 1].name.length) return undefined;
    if (end - start > this.#unescaped.length) this.#unescaped = new Uint8Array(2 * (end - start));
    return memberAt(this.#unescaped, 0, unescapeInto(this.#unescaped, 0, this.#bytes, start, end), members);
  }

  #items(at: number, { items }: PathNode, depth: number): number {
    if (depth >= JSON_DEPTH_MAX) return NOT_JSON;
    const bytes = this.#bytes;
    const end = this.#end;
    let next = skipSpace(bytes, at + 1, end);
    if (next < end && bytes[next] === Char.closeArray) return next + 1;
    for (let position = 0, item = 0; ; position++) {
      const wanted =
        item < items.length && items[item].position === position ? items[item++].node : undefined;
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
  return { field: -1, document: 0, start: 0, members: [], items: [], fields: [] };
}

function memberNode({ members }: PathNode, name: Uint8Array): PathNode {
  const at = findMember(name, 0, name.length, members);
  if (at < 0) members.splice(~at, 0, { name, node: newNode() });
  return members[at < 0 ? ~at : at].node;
}

function itemNode({ items }: PathNode, position: number): PathNode {
  const at = items.findLastIndex((item) => item.position < position) + 1;
  if (items.at(at)?.position !== position) items.splice(at, 0, { position, node: newNode() });
  return items[at].node;
}

/** The member with the name `bytes[start .. end)`. */
function memberAt(
  bytes: Uint8Array,
  start: number,
  end: number,
  members: PathNode['members'],
): PathNode | undefined {
  const at = findMember(bytes, start, end, members);
  return at < 0 ? undefined : members[at].node;
}

/** A binary search. @returns the index of the member, or else the complement of the index at which it belongs */
function findMember(bytes: Uint8Array, start: number, end: number, members: PathNode['members']): number {
  let low = 0;
  for (let high = members.length; low < high;) {
    const middle = (low + high) >> 1;
    const order = compareName(bytes, start, end, members[middle].name);
    if (order === 0) return middle;
    if (order < 0) high = middle;
    else low = middle + 1;
  }
  return ~low;
}

/** Orders names by their length, and then by their bytes. */
function compareName(bytes: Uint8Array, start: number, end: number, name: Uint8Array): number {
  if (end - start !== name.length) return end - start - name.length;
  for (let i = 0; i < name.length; i++) if (bytes[start + i] !== name[i]) return bytes[start + i] - name[i];
  return 0;
}
