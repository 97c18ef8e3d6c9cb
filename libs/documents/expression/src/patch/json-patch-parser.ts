import { equalBytes, keyText } from '@holdfast/io';
import { Char, findEnd, JSON_DEPTH_MAX, skipSpace, unescapeString, visitItems } from '@holdfast/json';
import { type Token } from './json-text.ts';
import { parseCarried } from './carried-members.ts';
import type { Carried } from './json-part.ts';
import { type KnownMembers, parseKnownMembers } from './known-members.ts';
import { PatchError } from './patch-error.ts';

/** Most operations of a JSON Patch. */
export const JSON_PATCH_OPERATIONS_MAX = 1000;
/** Most reference tokens of all pointers of a JSON Patch together. */
export const JSON_PATCH_TOKENS_MAX = 20_000;
/** Most members of an operation. Those without a meaning are ignored (RFC 6902, section 4). */
const MEMBERS_MAX = 16;

/** The operations, and the member that each needs besides `path`. */
const OPERANDS = {
  add: 'value',
  remove: undefined,
  replace: 'value',
  move: 'from',
  copy: 'from',
  test: 'value',
  increment: 'value',
  add_to_set: 'value',
  remove_from_set: 'value',
  assign: 'value',
} as const;

export const PATCH_OPERATIONS: readonly string[] = Object.keys(OPERANDS);

export type PatchOperation =
  | (Operands & { readonly op: Exclude<keyof typeof OPERANDS, 'assign'> })
  | AssignOperation;

export interface AssignOperation extends Operands {
  readonly op: 'assign';
  readonly known: KnownMembers;
  readonly carried: Carried | undefined;
  /** The value has only some members of an object, so it replaces nothing else. */
  readonly isPartial: boolean;
}

interface Operands {
  readonly path: readonly Token[];
  /** Empty unless the operation has such a member. */
  readonly from: readonly Token[];
  /** Its JSON text; likewise. */
  readonly value: Uint8Array;
}

const [SLASH, TILDE] = [0x2f, 0x7e];
const INDEX = /^(?:0|[1-9]\d*)$/;
/** No array has an index with more digits. */
const INDEX_DIGITS_MAX = 15;
const NO_VALUE = new Uint8Array(0);

/** @param text valid JSON @throws PatchError */
export function parseJsonPatch(text: Uint8Array): readonly PatchOperation[] {
  const start = skipSpace(text, 0, text.length);
  if (text[start] !== Char.openArray) throw malformed('a JSON Patch is an array of operations');
  const operations: PatchOperation[] = [];
  let tokens = 0;
  visitItems(text, start, (at, _name, _nameEnd, position) => {
    if (position === JSON_PATCH_OPERATIONS_MAX)
      throw malformed(`a JSON Patch has at most ${JSON_PATCH_OPERATIONS_MAX} operations`);
    const fail = (reason: string): never => {
      throw malformed(`operation ${position}: ${reason}`);
    };
    if (text[at] !== Char.openObject) fail('it is not an object');
    const members = new Map<string, Uint8Array>();
    const end = visitItems(text, at, (value, name, nameEnd, count) => {
      const key = keyText(unescapeString(text, name + 1, nameEnd - 1));
      if (count === MEMBERS_MAX) fail(`it has more than ${MEMBERS_MAX} members`);
      if (members.has(key)) fail('the name of a member is repeated');
      const valueEnd = findEnd(text, value);
      members.set(key, text.subarray(value, valueEnd));
      return valueEnd;
    });
    const operation = toOperation(members, fail);
    tokens += operation.path.length + operation.from.length;
    if (tokens > JSON_PATCH_TOKENS_MAX)
      fail(`the pointers of a patch have at most ${JSON_PATCH_TOKENS_MAX} tokens together`);
    operations.push(operation);
    return end;
  });
  return operations;
}

function toOperation(
  members: ReadonlyMap<string, Uint8Array>,
  fail: (reason: string) => never,
): PatchOperation {
  const readString = (name: string): Uint8Array => {
    const json = members.get(name);
    return json?.[0] === Char.quote
      ? unescapeString(json, 1, json.length - 1)
      : fail(`${name} must be a string`);
  };
  const readPointer = (name: string): readonly Token[] =>
    parsePointer(readString(name), (reason) => fail(`${name} ${reason}`));
  const op = keyText(readString('op')) as PatchOperation['op'];
  if (!Object.hasOwn(OPERANDS, op)) fail(`op must be one of ${Object.keys(OPERANDS).join(', ')}`);
  const path = readPointer('path');
  const from = OPERANDS[op] === 'from' ? readPointer('from') : [];
  const value = OPERANDS[op] === 'value' ? (members.get('value') ?? fail('value is missing')) : NO_VALUE;
  if (op === 'increment' && !isNumber(value, 0)) fail('the value of an increment must be a number');
  if (op === 'remove' && path.length === 0) fail('the whole document cannot be removed: delete its key');
  if (op === 'move' && from.length < path.length && beginsWith(path, from))
    fail('a value cannot be moved into itself');
  if (op !== 'assign') return { op, path, from, value };
  const carried = members.get('carried');
  return {
    op,
    path,
    from,
    value,
    known: parseKnownMembers(members.get('known') ?? fail('known is missing'), members.get('definitions')),
    carried: carried && parseCarried(carried),
    isPartial: members.get('partial')?.[0] === Char.lowerT,
  };
}

export function isNumber(json: Uint8Array, at: number): boolean {
  return json[at] === Char.minus || (json[at] >= Char.zero && json[at] <= Char.nine);
}

export function beginsWith(path: readonly Token[], prefix: readonly Token[]): boolean {
  return prefix.length <= path.length && prefix.every(({ name }, i) => equalBytes(name, path[i].name));
}

/** RFC 6901, sections 3 and 4. */
function parsePointer(pointer: Uint8Array, fail: (reason: string) => never): readonly Token[] {
  if (pointer.length > 0 && pointer[0] !== SLASH)
    fail('must be empty or begin with a slash, as in /address/city');
  const tokens: Token[] = [];
  for (let start = 1; start <= pointer.length;) {
    if (tokens.length === JSON_DEPTH_MAX) fail(`has more than ${JSON_DEPTH_MAX} tokens`);
    const slash = pointer.indexOf(SLASH, start);
    const end = slash < 0 ? pointer.length : slash;
    const name = unescapeToken(pointer.subarray(start, end)) ?? fail('has a ~ that is not ~0 or ~1');
    const digits = name.length <= INDEX_DIGITS_MAX && name[0] <= Char.nine ? keyText(name) : '';
    tokens.push({ name, index: INDEX.test(digits) ? Number(digits) : undefined });
    start = end + 1;
  }
  return tokens;
}

function unescapeToken(written: Uint8Array): Uint8Array | undefined {
  if (!written.includes(TILDE)) return written;
  const name = new Uint8Array(written.length);
  let length = 0;
  for (let at = 0; at < written.length; at++) {
    const escaped = written[at] === TILDE ? written[++at] - Char.zero : undefined;
    if (escaped !== undefined && escaped !== 0 && escaped !== 1) return undefined;
    name[length++] = escaped === undefined ? written[at] : escaped === 0 ? TILDE : SLASH;
  }
  return name.subarray(0, length);
}

function malformed(reason: string): PatchError {
  return new PatchError('malformed', reason);
}
