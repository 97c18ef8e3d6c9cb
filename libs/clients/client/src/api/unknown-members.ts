/**
 * The members of a stored document that a model does not read. The cluster keeps them by itself in an object that stays in its place. So
 * that one can also move, each object that had some carries them under a symbol, which a spread copies and JSON omits, and a write puts
 * them back (ADR 0159).
 */
import { decodeUtf8 } from '@holdfast/io';
import { badRequest } from '@holdfast/wire';
import type { Codec } from './codec.ts';
import type { ModelSchema } from './zod-schema.ts';

export type Members = Readonly<Record<string, unknown>>;

/** An unknown member, and the object of a document to which it belongs. */
export interface Addition {
  readonly target: object;
  /** Of the target, from the value that is written. */
  readonly path: readonly string[];
  readonly name: string;
  readonly value: unknown;
  /** With `*` for every index. */
  readonly pointer: string;
  /** The object was read in another place. */
  readonly hasMoved: boolean;
  /** Those on the path to that place, such as `/0/2`. */
  readonly indexes: string;
}

/** The member `carried` of the operation `assign`. */
export interface Carried {
  [nameOrIndex: string]: Carried | string | true;
}

/** Where and how a document was read. */
export interface Source {
  readonly keyspace: string;
  readonly schema: ModelSchema;
  readonly reader: Codec<unknown>;
  readonly stored: unknown;
  /** The pointer to an array of which the model has left out elements. No write can put those back. */
  shortened?: string;
}

interface Origin {
  readonly source: Source;
  readonly members: Members;
  /** With `*` for every index. */
  readonly pointer: string;
  readonly indexes: string;
}

const ORIGIN = Symbol('holdfast.unknownMembers');
/** A value has only an empty token, so that a log of it does not show what its model hides. */
const ORIGINS = new WeakMap<object, Origin>();
/** Not a valid name. */
export const NO_KEYSPACE = '/';
/** Until a model has dropped a member, no plain value needs to be searched for one. */
let hasCarriers = false;

/**
 * Adds to the result of a model what that has dropped of the stored document.
 *
 * @param isAlwaysMarked also if it has dropped nothing
 */
export function carryUnknown<T>(read: T, source: Source, isAlwaysMarked: boolean): T {
  const hasUnknown = (own: Members, document: Members): boolean =>
    Object.keys(document).some((name) => !Object.hasOwn(own, name));
  if (!isAlwaysMarked && !someContainer(read, source.stored, hasUnknown)) return read;
  /** Copies the objects, because a model can return frozen and shared ones. */
  const mark = (
    own: unknown,
    document: unknown,
    pointer: string,
    indexes: string,
    isOutermost: boolean,
  ): unknown => {
    if ((own === document && !isOutermost) || !isContainer(own) || !isContainer(document)) return own;
    const isShort = Array.isArray(own) && Array.isArray(document) && own.length < document.length;
    if (isShort) source.shortened ??= pointer || 'the value';
    else if (!isAlike(own, document)) return own;
    const isCopied = Array.isArray(own) || isPlainObject(own);
    const copy = !isCopied ? own : Array.isArray(own) ? [...own] : { ...own };
    for (const name of isShort ? [] : Object.keys(own))
      if (Object.hasOwn(document, name) && isContainer(own[name]))
        Reflect.set(
          copy,
          name,
          mark(
            own[name],
            document[name],
            enter(pointer, own, name),
            Array.isArray(own) ? `${indexes}/${name}` : indexes,
            isOutermost && Array.isArray(own),
          ),
        );
    const members = Array.isArray(own)
      ? []
      : Object.entries(document).filter(([name]) => !Object.hasOwn(own, name));
    if (Array.isArray(own) ? isShort : isOutermost || members.length > 0) {
      const token = {};
      hasCarriers ||= members.length > 0;
      ORIGINS.set(token, { source, members: Object.fromEntries(members), pointer, indexes });
      Reflect.set(copy, ORIGIN, token);
    }
    return Object.isFrozen(own) ? Object.freeze(copy) : copy;
  };
  return mark(read, source.stored, '', '', true) as T;
}

/** How a model has read a value in a keyspace, or the one of which it is a copy, if the value is marked. */
export function findSource(value: unknown, keyspace: string): Source | undefined {
  const origin = findOrigin(value);
  return origin?.pointer === '' && origin.source.keyspace === keyspace ? origin.source : undefined;
}

/**
 * The members that the objects of a value carry, and the reads from which those come. They reach another keyspace only through the model
 * that has read them, because a model can also serve to hide fields from a copy.
 *
 * @param keyspace empty for a value that is no row, such as a message, which gets none
 * @param json the JSON form of the value, whose objects are the targets
 * @param start the pointer to the value in its document
 * @throws HoldfastError `HF_BAD_REQUEST` if they cannot reach the keyspace, or if such a read has left out elements of an array
 */
export function listAdditions(
  value: unknown,
  json: unknown,
  start: string,
  keyspace: string,
  schema?: object,
): { readonly additions: readonly Addition[]; readonly sources: ReadonlySet<Source> } {
  const [additions, sources] = [[] as Addition[], new Set<Source>()];
  const visit = (own: unknown, target: unknown, path: readonly string[], pointer: string): void => {
    if (!isContainer(own) || !isContainer(target) || !isAlike(own, target)) return;
    const { source, members = {}, pointer: from, indexes = '' } = findOrigin(own) ?? {};
    if (source !== undefined && (source.keyspace === keyspace || source.schema === schema)) {
      if (source.shortened !== undefined && (path.length === 0 || Array.isArray(own)))
        throw badRequest(
          `the write would erase the elements of ${source.shortened} that its model has left out: update the other fields, or use patch`,
        );
      sources.add(source);
      for (const [name, member] of Object.entries(members))
        if (!Object.hasOwn(target, name))
          additions.push({
            target,
            path,
            name,
            value: member,
            pointer: toPointer(pointer, name),
            hasMoved: from !== pointer,
            indexes,
          });
    } else if (keyspace !== '') {
      const lost = Object.keys(members).find((name) => !Object.hasOwn(target, name));
      if (lost !== undefined)
        throw badRequest(
          `the value would lose ${toPointer(from ?? '', lost)}, a stored member that the model which has read it does not know: ` +
            'write it with set or update of that model, or pass its structuredClone to drop such members',
        );
    }
    for (const name of Object.keys(own))
      if (isContainer(own[name]) && Object.hasOwn(target, name))
        visit(own[name], target[name], [...path, name], enter(pointer, own, name));
  };
  if (someContainer(value, json, (own) => ORIGIN in own)) visit(value, json, [], start);
  return { additions, sources };
}

/**
 * Checks a value that is sent without a model, such as a parameter or a patch. Putting its members back could replace newer ones, or
 * publish them in another keyspace.
 *
 * @param json its JSON text
 * @throws HoldfastError `HF_BAD_REQUEST` if one of its objects carries unknown members
 */
export function refuseCarriers(value: unknown, json: string | Uint8Array): void {
  if (!hasCarriers || !isContainer(value)) return;
  listAdditions(
    value,
    JSON.parse(typeof json === 'string' ? json : (decodeUtf8(json) ?? '')),
    '',
    NO_KEYSPACE,
  );
}

/** Of the additions that their targets have got. */
export function describeCarried(additions: readonly Addition[]): Carried | undefined {
  let carried: Carried | undefined;
  for (const { target, path, name, indexes } of additions) {
    if (!Object.hasOwn(target, name)) continue;
    let parent = (carried ??= Object.create(null) as Carried);
    for (const step of path) parent = (parent[step] ??= Object.create(null) as Carried) as Carried;
    parent[name] = indexes || true;
  }
  return carried;
}

function findOrigin(value: unknown): Origin | undefined {
  const token = isContainer(value) ? (value as { readonly [ORIGIN]?: object })[ORIGIN] : undefined;
  return token && ORIGINS.get(token);
}

/** Tests the objects and arrays of a value together with their JSON forms. Most values have no unknown members, so it tracks no places. */
function someContainer(
  value: unknown,
  json: unknown,
  test: (own: Members, json: Members) => boolean,
): boolean {
  if (
    value === json ||
    !isContainer(value) ||
    !isContainer(json) ||
    Array.isArray(value) !== Array.isArray(json)
  )
    return false;
  return (
    test(value, json) ||
    Object.keys(value).some(
      (name) =>
        isContainer(value[name]) && Object.hasOwn(json, name) && someContainer(value[name], json[name], test),
    )
  );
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
