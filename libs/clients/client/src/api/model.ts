import { badRequest } from '@holdfast/wire';
import { type Codec, json, type JsonOptions } from './codec.ts';
import {
  type Addition,
  carryUnknown,
  findLayout,
  isPlainObject,
  type Layout,
  listAdditions,
  type Members,
  type ReadLog,
  toPointer,
} from './unknown-members.ts';

/** A schema of zod, or of another library that implements Standard Schema (https://standardschema.dev). */
export interface ModelSchema<T = unknown> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validation<T> | Promise<Validation<T>>;
  };
}

type Validation<T> =
  | { readonly value: T; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly unknown[] | undefined;
      }[];
    };

/** What Standard Schema lacks for an update: the parts of a schema, as zod 4 declares them. */
interface ZodSchema extends ModelSchema {
  readonly def?: {
    readonly shape?: Readonly<Record<string, ZodSchema>>;
    readonly catchall?: ZodSchema;
    readonly innerType?: ZodSchema;
    readonly options?: readonly ZodSchema[];
    readonly element?: ZodSchema;
    readonly items?: readonly ZodSchema[];
    readonly rest?: ZodSchema | null;
    readonly valueType?: ZodSchema;
    readonly left?: ZodSchema;
    readonly right?: ZodSchema;
    readonly in?: ZodSchema;
    readonly out?: ZodSchema;
    readonly getter?: () => ZodSchema;
    readonly checks?: readonly unknown[];
  };
}

/** Where a value is written, and the unknown members of the document that it replaces. */
interface Target {
  readonly keyspace: string;
  readonly layout?: Layout | undefined;
}

type Assignment = { readonly op: 'add' | 'remove'; readonly path: string; readonly value?: unknown };

/** Converts the changes of an update into a JSON Patch. A merge patch could not store `null`. */
export const TO_JSON_PATCH = Symbol('toJsonPatch');
const FOR_KEY = Symbol('forKey');
/** Not a valid name. */
const NO_KEYSPACE = '/';
/** Most unknown members that a write tests one by one. */
const TRIED_MEMBERS_MAX = 100;
/** Not a member of the codecs, because a copy of one can have another `encode`. */
const BINDERS = new WeakMap<
  object,
  (keyspace: string, log?: ReadLog, key?: Uint8Array) => ModelCodec<unknown>
>();

export interface ModelCodec<T> extends Codec<T> {
  readonly [TO_JSON_PATCH]?: (changes: unknown, creates: boolean) => readonly Assignment[];
  readonly [FOR_KEY]?: (key: Uint8Array) => ModelCodec<T>;
}

/**
 * JSON that a schema parses when it is read. A write throws `HF_BAD_REQUEST` unless it would be read back as it was written.
 * Stored members that the schema does not know are kept when the value, or a copy such as `{ ...value }`, is written back.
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

  /** Encodes a value, or its part at `path`, with the unknown members that it carries. */
  function encode(part: ModelSchema, value: unknown, path: string, { keyspace, layout }: Target): Uint8Array {
    const bytes = plain.encode(value);
    const document = plain.decode(bytes);
    const additions = listAdditions(value, document, path, keyspace, layout);
    // The code of a model can change its input.
    const input = additions.length === 0 ? document : plain.decode(bytes);
    const difference = findDifference(value, parse(part, input, path), path);
    if (difference !== undefined)
      throw badRequest(`the model would read ${difference} back as another value`);
    if (additions.length === 0) return bytes;
    const tryAdding = (some: readonly Addition[]): boolean => {
      for (const { target, name, value: member } of some)
        Object.defineProperty(target, name, { value: member, enumerable: true, configurable: true });
      const read = validate(part, plain.decode(plain.encode(document)));
      if (read.issues === undefined && findDifference(value, read.value, path) === undefined) return true;
      for (const { target, name } of some) Reflect.deleteProperty(target, name);
      return false;
    };
    if (tryAdding(additions)) return plain.encode(document);
    // A member that changes what the model reads is not unknown to it, as when its code converts the old name of a field.
    const pointers = new Set(additions.map(({ pointer }) => pointer));
    if (pointers.size > TRIED_MEMBERS_MAX)
      throw badRequest('the model would read the value differently with its other stored members: use patch');
    for (const pointer of pointers) tryAdding(additions.filter((one) => one.pointer === pointer));
    return plain.encode(document);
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

  function assign(object: ZodSchema, changes: Members, target: Target): readonly Assignment[] {
    const removes = (name: string): boolean => {
      const field = findField(object, name);
      return changes[name] === null && field !== undefined && !keeps(field, null) && keeps(field, undefined);
    };
    if ((object.def?.checks?.length ?? 0) > 0) {
      // A check would not see the stored fields that the changes leave out.
      if (listFields(object).some((name) => changes[name] === undefined))
        throw badRequest('the model checks the fields of the value together: pass all of them, or use set');
      const assigned = Object.fromEntries(Object.entries(changes).filter(([name]) => !removes(name)));
      encode(object, assigned, '', { keyspace: target.keyspace });
    }
    return Object.entries(changes).flatMap(([name, value]): readonly Assignment[] => {
      const path = toPointer('', name);
      const field = findField(object, name);
      if (value === undefined) return [];
      if (field === undefined) throw badRequest(`the model has no field ${path}`);
      // By itself, `remove` fails if there is no such member.
      if (removes(name))
        return [
          { op: 'add', path, value },
          { op: 'remove', path },
        ];
      // This refuses a cycle, which the search for missing fields would follow.
      plain.encode(value);
      checkComplete(field, value, path);
      return [{ op: 'add', path, value: plain.decode(encode(field, value, path, target)) }];
    });
  }

  function bind(keyspace: string, log?: ReadLog, key?: Uint8Array): ModelCodec<T> {
    const toTarget = (value: unknown): Target => ({
      keyspace,
      layout: findLayout(value, keyspace) ?? (key && log?.find(keyspace, key, schema)),
    });
    return {
      contentType: plain.contentType,
      encode: (value) => encode(schema, value, '', toTarget(value)),
      decode(bytes) {
        const stored = plain.decode(bytes);
        if (keyspace === NO_KEYSPACE) return parse(schema, stored, '');
        const [value, layout] = carryUnknown(stored, parse(schema, stored, ''), keyspace);
        if (key !== undefined) log?.record(keyspace, key, schema, layout);
        return value;
      },
      [TO_JSON_PATCH](changes, creates) {
        const object = findObject(schema);
        if (object === undefined)
          throw badRequest('update needs a model that is an object of zod 4: use set or patch');
        if (!isPlainObject(changes)) throw badRequest('the changes of an update must be a plain object');
        if (creates) {
          checkCreation(object, changes);
          parse(object, plain.decode(plain.encode(changes)), '');
        }
        return assign(object, changes, toTarget(changes));
      },
    };
  }

  const codec = bind('');
  BINDERS.set(codec, bind);
  return codec;
}

/** The codec for the rows of one keyspace. That of a model then needs {@link forKey}; any other one is returned as it is. */
export function forKeyspace<T>(codec: Codec<T>, keyspace: string, log: ReadLog): ModelCodec<T> {
  const bind = BINDERS.get(codec);
  if (bind === undefined) return codec;
  return { ...bind(keyspace), [FOR_KEY]: (key) => bind(keyspace, log, key) } as ModelCodec<T>;
}

/** The codec for a value that is no row, such as a message, and so has no members to keep. */
export function forMessage<T>(codec: Codec<T>): Pick<Codec<T>, 'decode'> {
  return (BINDERS.get(codec)?.(NO_KEYSPACE) as Codec<T> | undefined) ?? codec;
}

/** The codec for one row, given a result of {@link forKeyspace}. */
export function forKey<T>(codec: ModelCodec<T>, key: Uint8Array): ModelCodec<T> {
  return codec[FOR_KEY]?.(key) ?? codec;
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

/** The pointer to the first part that differs. A member that is undefined counts as absent. */
function findDifference(written: unknown, read: unknown, path: string): string | undefined {
  if (written === read) return undefined;
  const here = path || 'the value';
  if (typeof written !== 'object' || typeof read !== 'object' || written === null || read === null)
    return here;
  if (!isPlainObject(written) || !isPlainObject(read)) {
    if (Object.getPrototypeOf(written) !== Object.getPrototypeOf(read)) return here;
    // The state of a Date or a URL is in none of its members.
    if ('toJSON' in written && JSON.stringify(written) !== JSON.stringify(read)) return here;
  }
  for (const name of new Set([...Object.keys(written), ...Object.keys(read)])) {
    const found = findDifference((written as Members)[name], (read as Members)[name], `${path}/${name}`);
    if (found !== undefined) return found;
  }
  return undefined;
}
