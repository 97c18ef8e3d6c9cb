import { concatBytes, utf8 } from '@holdfast/io';
import { badRequest, HoldfastError } from '@holdfast/wire';
import { type Codec, json, type JsonOptions } from './codec.ts';
import { findDifference } from './difference.ts';
import {
  describeFields,
  describeModel,
  describeValues,
  type Description,
  isTransparent,
  omitPresent,
} from './known-members.ts';
import {
  type Addition,
  type Carried,
  carryUnknown,
  describeCarried,
  findSource,
  isPlainObject,
  listAdditions,
  type Members,
  NO_KEYSPACE,
  type Source,
  toPointer,
} from './unknown-members.ts';
import type { ModelSchema, Validation, ZodSchema } from './zod-schema.ts';

interface Assignment extends Partial<Description> {
  readonly op: 'add' | 'assign' | 'remove';
  readonly path: string;
  readonly value?: unknown;
  readonly partial?: true;
  readonly carried?: Carried | undefined;
}

/** A value or a part of one, with the unknown members that it carries. */
interface Encoded {
  readonly bytes: Uint8Array;
  readonly carried: Carried | undefined;
  /** The stored members that the code of the model has converted. */
  readonly converted: readonly string[];
  readonly sources: Iterable<Source>;
}

interface Put {
  readonly value: Uint8Array;
  readonly isPatch: boolean;
}

/** Converts the changes of an update into a JSON Patch. A merge patch could not store `null`. */
export const TO_JSON_PATCH = Symbol('toJsonPatch');
/** Encodes the value of a put. Unless its model knows every possible member, the result is a JSON Patch that assigns it. */
export const TO_PUT = Symbol('toPut');
/** Most unknown members that a write tests one by one. */
const TRIED_MEMBERS_MAX = 100;
const ASSIGNMENT_START = utf8('[{"op":"assign","path":"","value":');
/** Not a member of the codecs, because a copy of one can have another `encode`. */
const BINDERS = new WeakMap<object, (keyspace: string) => ModelCodec<unknown>>();

export interface ModelCodec<T> extends Codec<T> {
  readonly [TO_JSON_PATCH]?: (changes: unknown, creates: boolean) => readonly Assignment[];
  [TO_PUT]?(value: T): Put;
}

/**
 * JSON that a schema parses when it is read. A write throws `HF_BAD_REQUEST` unless it would be read back as it was written.
 * A write keeps the stored members that the schema does not know, or fails with `HF_PATCH_FAILED`.
 *
 * `update` needs an object of zod 4, and replaces whole top-level fields. A nested object must state all its fields, an absent one as
 * `undefined`, and so must an update with `create`. `null` is stored if the field allows it, and otherwise removes an optional field.
 *
 * @param schema must validate synchronously
 */
export function model<T>(schema: ModelSchema<T>, options: JsonOptions = {}): Codec<T> {
  if (typeof (schema as Partial<ModelSchema> | undefined)?.['~standard']?.validate !== 'function')
    throw badRequest('model takes a schema of zod, or another Standard Schema');
  const plain = json(options);

  /** Encodes a value, or its part at `path`. */
  function encode(part: ModelSchema, value: unknown, path: string, keyspace: string): Encoded {
    const bytes = plain.encode(value);
    const difference = findDifference(value, parse(part, plain.decode(bytes), path), path);
    if (difference !== undefined)
      throw badRequest(`the model would read ${difference} back as another value`);
    // The code of the model can have changed the first one.
    const document = plain.decode(bytes);
    const { additions, sources } = listAdditions(
      value,
      document,
      path,
      keyspace,
      keyspace === '' ? undefined : schema,
    );
    const converted = addUnknown(part, value, document, additions);
    const carried = describeCarried(additions);
    return { bytes: carried === undefined ? bytes : plain.encode(document), carried, converted, sources };
  }

  /** @returns the names of the members that it has left out, because they would change what the model reads */
  function addUnknown(
    part: ModelSchema,
    value: unknown,
    document: unknown,
    additions: readonly Addition[],
  ): readonly string[] {
    const tryAdding = (some: readonly Addition[]): boolean => {
      some.forEach(addMember);
      const read = validate(part, plain.decode(plain.encode(document)));
      if (read.issues === undefined && findDifference(value, read.value, '') === undefined) return true;
      for (const { target, name } of some) Reflect.deleteProperty(target, name);
      return false;
    };
    if (additions.length === 0 || tryAdding(additions)) return [];
    // Such a member is not unknown to the model, as when its code converts the old name of a field.
    const pointers = new Set(additions.map(({ pointer }) => pointer));
    if (pointers.size > TRIED_MEMBERS_MAX)
      throw badRequest('the model would read the value differently with its other stored members: use patch');
    return [...pointers].flatMap((pointer) => {
      const some = additions.filter((one) => one.pointer === pointer);
      if (tryAdding(some)) return [];
      if (some.some(({ hasMoved }) => hasMoved))
        throw badRequest(
          `the write would erase ${pointer}, which the model does not allow in the new place of its object: use patch`,
        );
      return [some[0].name];
    });
  }

  /** Refuses an object that omits a field, at any depth: its author may expect the stored value of that field to remain. */
  function checkComplete(part: ZodSchema, value: unknown, path: string): void {
    if (!isPlainObject(value) && !Array.isArray(value)) return;
    const { def = {} } = part;
    const variant = def.options?.find(
      (option) => validate(option, plain.decode(plain.encode(value))).issues === undefined,
    );
    for (const inner of [variant, def.innerType, def.left, def.right, def.in, def.out, def.getter?.()])
      if (inner !== undefined) checkComplete(inner, value, path);
    const missing = listFields(part).filter((name) => !Object.hasOwn(value, name));
    if (missing.length > 0)
      throw badRequest(
        `the update replaces the whole of ${path}, but lacks ${missing.join(', ')}: pass all its fields (undefined for an absent one), or use patch`,
      );
    for (const [name, member] of Object.entries(value)) {
      const inner = Array.isArray(value)
        ? (def.element ?? def.items?.[Number(name)] ?? def.rest)
        : (def.valueType ?? findField(part, name));
      if (inner) checkComplete(inner, member, toPointer(path, name));
    }
  }

  function assign(object: ZodSchema, changes: Members, keyspace: string): readonly Assignment[] {
    const removes = (name: string): boolean => {
      const field = findField(object, name);
      return changes[name] === null && field !== undefined && !keeps(field, null) && keeps(field, undefined);
    };
    if ((object.def?.checks?.length ?? 0) > 0) {
      // A check would not see the stored fields that the changes leave out.
      if (listFields(object).some((name) => changes[name] === undefined))
        throw badRequest('the model checks the fields of the value together: pass all of them, or use set');
      const assigned = Object.fromEntries(Object.entries(changes).filter(([name]) => !removes(name)));
      encode(object, assigned, '', keyspace);
    }
    const names = Object.keys(changes).filter((name) => changes[name] !== undefined);
    const [value, carried, converted] = [
      new Map<string, unknown>(),
      new Map<string, Carried>(),
      [] as string[],
    ];
    for (const name of names) {
      const path = toPointer('', name);
      const field = findField(object, name);
      if (field === undefined) throw badRequest(`the model has no field ${path}`);
      if (removes(name)) continue;
      // This refuses a cycle, which the search for missing fields would follow.
      plain.encode(changes[name]);
      checkComplete(field, changes[name], path);
      const encoded = encode(field, changes[name], path, keyspace);
      value.set(name, plain.decode(encoded.bytes));
      if (encoded.carried !== undefined) carried.set(name, encoded.carried);
      converted.push(...encoded.converted);
    }
    const { known, definitions } = describeFields(describeModel(object, converted), names);
    // One assignment, so that the cluster notices an object that moves from one field to another.
    if (known !== true)
      return [
        {
          op: 'assign',
          path: '',
          value: Object.fromEntries(value),
          known,
          definitions,
          carried: Object.fromEntries(carried),
          partial: true,
        },
      ];
    return names.flatMap((name): readonly Assignment[] => {
      const added = { op: 'add', path: toPointer('', name), value: value.get(name) ?? null } as const;
      // By itself, `remove` fails if there is no such member.
      return value.has(name) ? [added] : [added, { op: 'remove', path: added.path }];
    });
  }

  function bind(keyspace: string): ModelCodec<T> {
    return {
      contentType: plain.contentType,
      encode: (value) => encode(schema, value, '', keyspace).bytes,
      decode(bytes) {
        const stored = plain.decode(bytes);
        const value = parse(schema, stored, '');
        return keyspace === NO_KEYSPACE
          ? value
          : carryUnknown(value, { keyspace, schema, reader: codec, stored }, !isTransparent(schema));
      },
      [TO_PUT]: (value) => toPut(plain, schema, value, encode(schema, value, '', keyspace)),
      [TO_JSON_PATCH](changes, creates) {
        const object = findObject(schema);
        if (object === undefined)
          throw badRequest('update needs a model that is an object of zod 4: use set or patch');
        if (!isPlainObject(changes)) throw badRequest('the changes of an update must be a plain object');
        if (creates) {
          checkCreation(object, changes);
          parse(object, plain.decode(plain.encode(changes)), '');
        }
        return assign(object, changes, keyspace);
      },
    };
  }

  const codec = bind('');
  BINDERS.set(codec, bind);
  return codec;
}

/** The codec of a model for the rows of one keyspace. Any other one is returned as it is. */
export function forKeyspace<T>(codec: Codec<T>, keyspace: string): ModelCodec<T> {
  return (BINDERS.get(codec)?.(keyspace) as ModelCodec<T> | undefined) ?? codec;
}

/**
 * Encodes a value for a keyspace without a model, if a model has read it there and it carries unknown members.
 *
 * @param plain a codec of JSON
 * @param keepsMembers false if the write can replace no document
 */
export function encodeCarrier(
  plain: Codec<unknown>,
  value: unknown,
  keyspace: string,
  keepsMembers: boolean,
): Put | undefined {
  const source = findSource(value, keyspace);
  if (source === undefined) return undefined;
  try {
    // Only the model knows the members that its code has converted.
    const codec = forKeyspace(source.reader, keyspace);
    return (
      (keepsMembers ? codec[TO_PUT]?.(value) : undefined) ?? { value: codec.encode(value), isPatch: false }
    );
  } catch (error) {
    // The value need not fit the model any more.
    if (!(error instanceof HoldfastError)) throw error;
  }
  const document = plain.decode(plain.encode(value));
  const { additions } = listAdditions(value, document, '', keyspace);
  additions.forEach(addMember);
  const bytes = plain.encode(document);
  if (!keepsMembers) return { value: bytes, isPatch: false };
  return toPut(plain, source.schema, value, {
    bytes,
    carried: describeCarried(additions),
    converted: [],
    sources: [source],
  });
}

function toPut(
  plain: Codec<unknown>,
  schema: ModelSchema,
  value: unknown,
  { bytes, carried, converted, sources }: Encoded,
): Put {
  const toJson = (own: unknown): unknown => plain.decode(plain.encode(own));
  // The objects that were read can have been changed since.
  const readAgain = (source: Source): unknown => parse(source.schema, toJson(source.stored), '');
  const { known, definitions }: Description = isTransparent(schema)
    ? omitPresent(describeModel(schema, converted), value)
    : { known: describeValues([value, ...Array.from(sources, readAgain)].map(toJson), converted) };
  if (known === true && carried === undefined) return { value: bytes, isPatch: false };
  const end = utf8(`,${JSON.stringify({ known, definitions, carried }).slice(1)}]`);
  return { value: concatBytes([ASSIGNMENT_START, bytes, end]), isPatch: true };
}

function addMember({ target, name, value }: Addition): void {
  Object.defineProperty(target, name, { value, enumerable: true, configurable: true });
}

/** The codec for a value that is no row, such as a message, and so has no members to keep. */
export function forMessage<T>(codec: Codec<T>): Pick<Codec<T>, 'decode'> {
  return (BINDERS.get(codec)?.(NO_KEYSPACE) as Codec<T> | undefined) ?? codec;
}

/**
 * A default that is not stored can differ at each read, and zod does not tell a generated default from a constant one. Storing it would
 * replace the value of a document that exists.
 */
function checkCreation(object: ZodSchema, changes: Members): void {
  const missing = Object.entries(object.def?.shape ?? {})
    .filter(
      ([name, field]) =>
        !Object.hasOwn(changes, name) || (changes[name] === undefined && !keeps(field, undefined)),
    )
    .map(([name]) => name);
  if (missing.length > 0)
    throw badRequest(`with create, the update needs all the fields, and lacks ${missing.join(', ')}`);
}

function listFields(object: ZodSchema): readonly string[] {
  return Object.keys(object.def?.shape ?? {});
}

function findField(object: ZodSchema, name: string): ZodSchema | undefined {
  const { shape = {}, catchall } = object.def ?? {};
  return Object.hasOwn(shape, name) ? shape[name] : catchall;
}

/** The object within wrappers such as `optional`, unless one of those has checks of its own. */
function findObject(schema: ZodSchema): ZodSchema | undefined {
  const { shape, innerType, checks = [] } = schema.def ?? {};
  if (shape !== undefined) return schema;
  return innerType === undefined || checks.length > 0 ? undefined : findObject(innerType);
}

function validate<T>(schema: ModelSchema<T>, value: unknown): Validation<T> {
  const result = schema['~standard'].validate(value);
  if (!('then' in result)) return result;
  result.catch(() => undefined);
  throw badRequest('a model must validate synchronously, and must not throw');
}

function parse<T>(schema: ModelSchema<T>, value: unknown, parent: string): T {
  const result = validate(schema, value);
  if (result.issues === undefined) return result.value;
  const [{ message, path = [] }] = result.issues;
  const steps = path.map((step) => String(isPlainObject(step) ? step['key'] : step));
  throw badRequest(`${[parent, ...steps].join('/') || 'the value'} does not fit its model: ${message}`);
}

function keeps(schema: ModelSchema, value: null | undefined): boolean {
  const result = validate(schema, value);
  return result.issues === undefined && result.value === value;
}
