import { badRequest } from '@holdfast/wire';
import { type Codec, json, type JsonOptions } from './codec.ts';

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

type Members = Readonly<Record<string, unknown>>;
type Assignment = { readonly op: 'add' | 'remove'; readonly path: string; readonly value?: unknown };

/** Converts the changes of an update into a JSON Patch. A merge patch could not store `null`. */
export const TO_JSON_PATCH = Symbol('toJsonPatch');

export interface ModelCodec<T> extends Codec<T> {
  readonly [TO_JSON_PATCH]?: (changes: unknown, creates: boolean) => readonly Assignment[];
}

/**
 * JSON that a schema parses when it is read. A write throws `HF_BAD_REQUEST` unless it would be read back as it was written.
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
  const encode = (part: ModelSchema, value: unknown, path: string): Uint8Array => {
    const bytes = plain.encode(value);
    const difference = findDifference(value, parse(part, plain.decode(bytes), path), path);
    if (difference !== undefined)
      throw badRequest(`the model would read ${difference} back as another value`);
    return bytes;
  };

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

  function assign(object: ZodSchema, changes: Members): readonly Assignment[] {
    const removes = (name: string): boolean => {
      const field = findField(object, name);
      return changes[name] === null && field !== undefined && !keeps(field, null) && keeps(field, undefined);
    };
    if ((object.def?.checks?.length ?? 0) > 0) {
      // A check would not see the stored fields that the changes leave out.
      if (listFields(object).some((name) => changes[name] === undefined))
        throw badRequest('the model checks the fields of the value together: pass all of them, or use set');
      encode(object, Object.fromEntries(Object.entries(changes).filter(([name]) => !removes(name))), '');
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
      encode(field, value, path);
      return [{ op: 'add', path, value }];
    });
  }

  const codec: ModelCodec<T> = {
    contentType: plain.contentType,
    encode: (value) => encode(schema, value, ''),
    decode: (bytes) => parse(schema, plain.decode(bytes), ''),
    [TO_JSON_PATCH](changes, creates) {
      const object = findObject(schema);
      if (object === undefined)
        throw badRequest('update needs a model that is an object of zod 4: use set or patch');
      if (!isPlainObject(changes)) throw badRequest('the changes of an update must be a plain object');
      if (creates) {
        checkCreation(object, changes);
        parse(object, plain.decode(plain.encode(changes)), '');
      }
      return assign(object, changes);
    },
  };
  return codec;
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

function toPointer(parent: string, name: string): string {
  return `${parent}/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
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

function isPlainObject(value: unknown): value is Members {
  if (typeof value !== 'object' || value === null) return false;
  return Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null;
}
