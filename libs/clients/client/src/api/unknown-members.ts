/**
 * The members of a stored document that a model does not read, such as the fields of a newer version of the application. Each object
 * that had some carries them under a symbol, which a spread copies and JSON omits, so that a write can put them back (ADR 0159).
 */
import { keyText } from '@holdfast/io';
import { badRequest } from '@holdfast/wire';

export type Members = Readonly<Record<string, unknown>>;

/** By the pointer of objects with unknown members: how many there are, and the name of one member. The elements of an array share `*`. */
export type Layout = ReadonlyMap<string, { readonly count: number; readonly example: string }>;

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
  /** Only of a whole document. */
  readonly layout?: Layout;
}

const ORIGIN = Symbol('holdfast.unknownMembers');
/** A value has only an empty token, so that a log of it does not show what its model hides. */
const ORIGINS = new WeakMap<object, Origin>();
/** Most keys that a {@link ReadLog} remembers. */
const LOGGED_KEYS_MAX = 50_000;

/**
 * The keys in which a client has last read unknown members. A value that was built field by field, or by `structuredClone`, does not
 * carry them, so only this shows that its write would erase something.
 */
export class ReadLog {
  readonly #entries = new Map<string, { readonly model: object; readonly layout: Layout }>();

  record(keyspace: string, key: Uint8Array, model: object, layout: Layout): void {
    this.forget(keyspace, key);
    if (layout.size === 0) return;
    this.#entries.set(toName(keyspace, key), { model, layout });
    if (this.#entries.size <= LOGGED_KEYS_MAX) return;
    const [oldest] = this.#entries.keys();
    this.#entries.delete(oldest);
  }

  find(keyspace: string, key: Uint8Array, model: object): Layout | undefined {
    const entry = this.#entries.size === 0 ? undefined : this.#entries.get(toName(keyspace, key));
    return entry?.model === model ? entry.layout : undefined;
  }

  forget(keyspace: string, key: Uint8Array): void {
    if (this.#entries.size > 0) this.#entries.delete(toName(keyspace, key));
  }
}

function toName(keyspace: string, key: Uint8Array): string {
  return `${keyspace}/${keyText(key)}`;
}

/** Adds to the result of a model what that has dropped of the stored document. */
export function carryUnknown<T>(stored: unknown, read: T, keyspace: string): readonly [T, Layout] {
  const layout = new Map<string, { readonly count: number; readonly example: string }>();
  visit(read, stored, '', (own, document, pointer) => {
    const example = Object.keys(document).find((name) => !Object.hasOwn(own, name));
    if (example !== undefined) layout.set(pointer, { count: (layout.get(pointer)?.count ?? 0) + 1, example });
  });
  if (layout.size === 0) return [read, layout];
  /** Copies the objects, because a model can return frozen and shared ones. */
  const mark = (own: unknown, document: unknown, pointer: string): unknown => {
    if (own === document || !isContainer(own) || !isContainer(document) || !isAlike(own, document))
      return own;
    const isCopied = Array.isArray(own) || isPlainObject(own);
    const copy = !isCopied ? own : Array.isArray(own) ? [...own] : { ...own };
    for (const name of Object.keys(own).filter((one) => Object.hasOwn(document, one)))
      Reflect.set(copy, name, mark(own[name], document[name], enter(pointer, own, name)));
    if (!Array.isArray(own) && (pointer === '' || layout.has(pointer))) {
      const members = Object.entries(document).filter(([name]) => !Object.hasOwn(own, name));
      const origin = { keyspace, members: Object.fromEntries(members), ...(pointer === '' && { layout }) };
      const token = {};
      ORIGINS.set(token, origin);
      Reflect.set(copy, ORIGIN, token);
    }
    return Object.isFrozen(own) ? Object.freeze(copy) : copy;
  };
  return [mark(read, stored, '') as T, layout];
}

/** The layout of the document from which a value was read or copied. */
export function findLayout(value: unknown, keyspace: string): Layout | undefined {
  return findOrigin(value, keyspace)?.layout;
}

/**
 * The members that the objects of a value carry.
 *
 * @param json the JSON form of the value, whose objects are the targets
 * @param layout of the document that the value replaces, or of which it replaces the part at `pointer`
 * @throws HoldfastError `HF_BAD_REQUEST` if a new object takes the place of one with unknown members
 */
export function listAdditions(
  value: unknown,
  json: unknown,
  pointer: string,
  keyspace: string,
  layout: Layout | undefined,
): readonly Addition[] {
  const additions: Addition[] = [];
  const carriers = new Map<string, number>();
  const created = new Set<string>();
  visit(value, json, pointer, (own, target, at) => {
    const origin = findOrigin(own, keyspace);
    const members = Object.entries(origin?.members ?? {});
    if (origin === undefined) created.add(at);
    if (members.length > 0) carriers.set(at, (carriers.get(at) ?? 0) + 1);
    for (const [name, member] of members)
      if (!Object.hasOwn(target, name))
        additions.push({ target, name, value: member, pointer: toPointer(at, name) });
  });
  for (const [at, { count, example }] of layout ?? [])
    if (created.has(at) && (carriers.get(at) ?? 0) < count)
      throw badRequest(
        `the write would erase ${toPointer(at, example)}, which was stored at the last read and which the model does not know: write a copy such as { ...value } of the object that was read, or use patch. To erase it, write without the model`,
      );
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
