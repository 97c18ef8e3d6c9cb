/**
 * The members of a stored document that a model does not read. The cluster keeps them by itself, except in an element of an array that
 * has changed, and unless the client cannot describe the model. So each object that had some carries them under a symbol, which a spread
 * copies and JSON omits, and a write puts them back (ADR 0159).
 */
import type { Codec } from './codec.ts';

export type Members = Readonly<Record<string, unknown>>;

/** An unknown member, and the object of a document to which it belongs. */
export interface Addition {
  readonly target: object;
  readonly name: string;
  readonly value: unknown;
  readonly pointer: string;
}

interface Origin {
  /** The members are written only there, because a model can also serve to hide fields from a copy. */
  readonly keyspace: string;
  readonly members: Members;
  /** The model that has read them; only of a whole document. */
  readonly reader?: Codec<unknown>;
}

const ORIGIN = Symbol('holdfast.unknownMembers');
/** A value has only an empty token, so that a log of it does not show what its model hides. */
const ORIGINS = new WeakMap<object, Origin>();

/** Adds to the result of a model what that has dropped of the stored document. */
export function carryUnknown<T>(stored: unknown, read: T, keyspace: string, reader: Codec<unknown>): T {
  let hasUnknown = false;
  visit(read, stored, '', (own, document) => {
    hasUnknown ||= Object.keys(document).some((name) => !Object.hasOwn(own, name));
  });
  if (!hasUnknown) return read;
  /** Copies the objects, because a model can return frozen and shared ones. */
  const mark = (own: unknown, document: unknown): unknown => {
    if (own === document || !isContainer(own) || !isContainer(document) || !isAlike(own, document))
      return own;
    const isCopied = Array.isArray(own) || isPlainObject(own);
    const copy = !isCopied ? own : Array.isArray(own) ? [...own] : { ...own };
    for (const name of Object.keys(own).filter((one) => Object.hasOwn(document, one)))
      Reflect.set(copy, name, mark(own[name], document[name]));
    const members = Object.entries(document).filter(([name]) => !Object.hasOwn(own, name));
    const isRoot = document === stored;
    if (!Array.isArray(own) && (isRoot || members.length > 0)) {
      const token = {};
      ORIGINS.set(token, { keyspace, members: Object.fromEntries(members), ...(isRoot && { reader }) });
      Reflect.set(copy, ORIGIN, token);
    }
    return Object.isFrozen(own) ? Object.freeze(copy) : copy;
  };
  return mark(read, stored) as T;
}

/** The model that has read a value, or the one of which it is a copy, if the document had unknown members. */
export function findReader(value: unknown, keyspace: string): Codec<unknown> | undefined {
  return findOrigin(value, keyspace)?.reader;
}

/**
 * The members that the objects of a value carry.
 *
 * @param json the JSON form of the value, whose objects are the targets
 */
export function listAdditions(
  value: unknown,
  json: unknown,
  pointer: string,
  keyspace: string,
): readonly Addition[] {
  const additions: Addition[] = [];
  visit(value, json, pointer, (own, target, at) => {
    for (const [name, member] of Object.entries(findOrigin(own, keyspace)?.members ?? {}))
      if (!Object.hasOwn(target, name))
        additions.push({ target, name, value: member, pointer: toPointer(at, name) });
  });
  return additions;
}

function findOrigin(value: unknown, keyspace: string): Origin | undefined {
  const token = isContainer(value) ? (value as { readonly [ORIGIN]?: object })[ORIGIN] : undefined;
  const origin = token && ORIGINS.get(token);
  return origin?.keyspace === keyspace ? origin : undefined;
}

/** Reports each object of a value together with its JSON form. */
function visit(
  value: unknown,
  json: unknown,
  pointer: string,
  onObject: (own: Members, json: Members, pointer: string) => void,
): void {
  if (value === json || !isContainer(value) || !isContainer(json) || !isAlike(value, json)) return;
  if (!Array.isArray(value)) onObject(value, json, pointer);
  for (const name of Object.keys(value))
    if (isContainer(value[name]) && Object.hasOwn(json, name))
      visit(value[name], json[name], enter(pointer, value, name), onObject);
}

function isAlike(a: object, b: object): boolean {
  return Array.isArray(a) ? Array.isArray(b) && a.length === b.length : !Array.isArray(b);
}

function enter(pointer: string, parent: object, name: string): string {
  return toPointer(pointer, Array.isArray(parent) ? '*' : name);
}

function isContainer(value: unknown): value is Members {
  return typeof value === 'object' && value !== null;
}

export function toPointer(parent: string, name: string): string {
  return `${parent}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
}

export function isPlainObject(value: unknown): value is Members {
  if (!isContainer(value)) return false;
  return Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null;
}
