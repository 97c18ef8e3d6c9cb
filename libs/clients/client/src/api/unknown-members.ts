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
  /** Of the target, and of the object that had the member when it was read. */
  readonly place: Place;
  readonly origin: Place;
}

interface Place {
  /** From the root of the document, with `*` for every index. */
  readonly pointer: string;
  /** From the value that is read or written. */
  readonly path: readonly string[];
  /** The JSON of the outermost element of an array around it. */
  readonly element?: unknown;
}

/** Where and how a document was read. */
interface Source {
  readonly keyspace: string;
  readonly schema: object;
  readonly reader: Codec<unknown>;
}

interface Origin extends Source {
  readonly members: Members;
  readonly place: Place;
}

const ORIGIN = Symbol('holdfast.unknownMembers');
/** A value has only an empty token, so that a log of it does not show what its model hides. */
const ORIGINS = new WeakMap<object, Origin>();
const ROOT: Place = { pointer: '', path: [] };

/** Adds to the result of a model what that has dropped of the stored document. */
export function carryUnknown<T>(stored: unknown, read: T, source: Source): T {
  const hasUnknown = (own: Members, document: Members): boolean =>
    Object.keys(document).some((name) => !Object.hasOwn(own, name));
  if (!someObject(read, stored, hasUnknown)) return read;
  /** Copies the objects, because a model can return frozen and shared ones. */
  const mark = (own: unknown, document: unknown, place: Place): unknown => {
    if (own === document || !isContainer(own) || !isContainer(document) || !isAlike(own, document))
      return own;
    const isCopied = Array.isArray(own) || isPlainObject(own);
    const copy = !isCopied ? own : Array.isArray(own) ? [...own] : { ...own };
    for (const name of Object.keys(own).filter(
      (one) => Object.hasOwn(document, one) && isContainer(own[one]),
    ))
      Reflect.set(copy, name, mark(own[name], document[name], enter(place, document, name)));
    const members = Object.entries(document).filter(([name]) => !Object.hasOwn(own, name));
    if (!Array.isArray(own) && (place === ROOT || members.length > 0)) {
      const token = {};
      ORIGINS.set(token, { ...source, members: Object.fromEntries(members), place });
      Reflect.set(copy, ORIGIN, token);
    }
    return Object.isFrozen(own) ? Object.freeze(copy) : copy;
  };
  return mark(read, stored, ROOT) as T;
}

/** The model that has read a value in a keyspace, or the one of which it is a copy, if the document had unknown members. */
export function findReader(value: unknown, keyspace: string): Codec<unknown> | undefined {
  const origin = findOrigin(value);
  return origin?.keyspace === keyspace && origin.place === ROOT ? origin.reader : undefined;
}

/**
 * The members that the objects of a value carry. They reach another keyspace only through the model that has read them, because a model
 * can also serve to hide fields from a copy.
 *
 * @param json the JSON form of the value, whose objects are the targets
 */
export function listAdditions(
  value: unknown,
  json: unknown,
  pointer: string,
  keyspace: string,
  schema?: object,
): readonly Addition[] {
  const additions: Addition[] = [];
  const visit = (own: unknown, target: unknown, place: Place): void => {
    if (!isContainer(own) || !isContainer(target) || !isAlike(own, target)) return;
    const origin = findOrigin(own);
    if (origin !== undefined && (origin.keyspace === keyspace || origin.schema === schema))
      for (const [name, member] of Object.entries(origin.members))
        if (!Object.hasOwn(target, name))
          additions.push({
            target,
            name,
            value: member,
            pointer: toPointer(place.pointer, name),
            place,
            origin: origin.place,
          });
    for (const name of Object.keys(own))
      if (isContainer(own[name]) && Object.hasOwn(target, name))
        visit(own[name], target[name], enter(place, target, name));
  };
  if (someObject(value, json, (own) => ORIGIN in own)) visit(value, json, { pointer, path: [] });
  return additions;
}

function findOrigin(value: unknown): Origin | undefined {
  const token = isContainer(value) ? (value as { readonly [ORIGIN]?: object })[ORIGIN] : undefined;
  return token && ORIGINS.get(token);
}

/** Tests the objects of a value together with their JSON forms. Most values have no unknown members, so it tracks no places. */
function someObject(value: unknown, json: unknown, test: (own: Members, json: Members) => boolean): boolean {
  if (value === json || !isContainer(value) || !isContainer(json) || !isAlike(value, json)) return false;
  if (!Array.isArray(value) && test(value, json)) return true;
  return Object.keys(value).some(
    (name) =>
      isContainer(value[name]) && Object.hasOwn(json, name) && someObject(value[name], json[name], test),
  );
}

function isAlike(a: object, b: object): boolean {
  return Array.isArray(a) ? Array.isArray(b) && a.length === b.length : !Array.isArray(b);
}

function enter({ pointer, path, element }: Place, parent: Members, name: string): Place {
  const child = parent[name];
  const isElement = Array.isArray(parent);
  return {
    pointer: toPointer(pointer, isElement ? '*' : name),
    path: [...path, name],
    element: element ?? (isElement ? child : undefined),
  };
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
