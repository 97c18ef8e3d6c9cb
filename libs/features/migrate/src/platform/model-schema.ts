import { setTimeout as sleep } from 'node:timers/promises';
import { model as toCodec, type ModelSchema } from '@holdfast/client';
import { badRequest } from '@holdfast/wire';
import { DERIVES_VALUES, ENUM_MEMBERS_PREFIX, READ_RULE_PREFIX, READS_STRICTLY } from '../schema-comment.ts';

type Converter = (options: {
  readonly target: 'draft-2020-12';
  readonly libraryOptions?: Record<string, unknown>;
}) => Record<string, unknown>;

/** A schema of zod 4.2 or later, or of another library that implements Standard JSON Schema (https://standardschema.dev/json-schema). */
export interface DeclaredModel {
  readonly '~standard': {
    readonly vendor: string;
    readonly jsonSchema: { readonly output: Converter };
  };
}

/** What zod passes to its option `override` for each part of a schema. */
interface ZodPart {
  readonly zodSchema: ZodSchema;
  readonly jsonSchema: Record<string, unknown>;
}

interface ZodSchema extends ModelSchema {
  readonly '~standard': ModelSchema['~standard'] & { readonly jsonSchema: { readonly input: Converter } };
  /** `optin` is set if an object can lack a field of this type. */
  readonly _zod: { readonly optin?: string };
  readonly def: {
    readonly type: string;
    /** The members of an enum. One of TypeScript also maps each number back to its name. */
    readonly entries?: Readonly<Record<string, string | number>>;
    /** The two sides of a pipe. */
    readonly in?: ZodSchema;
    readonly out?: ZodSchema;
    readonly shape?: Readonly<Record<string, ZodSchema>>;
    /** The rule of an object for unknown fields. Without one, it ignores them. */
    readonly catchall?: ZodSchema;
    /** Checks have no `def` of their own. `_zod.def` is the interface for libraries: https://zod.dev/packages/core. */
    readonly checks?: readonly { readonly _zod: { readonly def: { readonly pattern?: RegExp } } }[];
  };
}

/** How the codec writes the types of zod that JSON lacks. */
const WRITTEN_AS: Readonly<Record<string, object>> = {
  date: { type: 'string', format: 'date-time' },
  bigint: { type: 'integer' },
};
/** Longer than a tick of the clock, in milliseconds. */
const TICK_MS = 2;

/**
 * The JSON Schema of the documents that the codec `model` writes. That codec writes only values that parse to themselves, so this is the
 * schema of the model's output: a field with a default is required, and unknown fields are forbidden.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for a model without a JSON Schema, or with an intersection that it would describe wrongly
 */
export async function toJsonSchema(model: DeclaredModel): Promise<Record<string, unknown>> {
  const standard = (model as Partial<DeclaredModel> | undefined)?.['~standard'];
  if (typeof standard?.jsonSchema?.output !== 'function')
    throw badRequest(
      'a model is a schema of zod 4.2 or later, but not of zod/mini, or another Standard JSON Schema',
    );
  const defaults = new Map<object, string | undefined>();
  let isPreprocessed = false;
  const override = ({ zodSchema, jsonSchema }: ZodPart): void => {
    fitToCodec({ zodSchema, jsonSchema });
    // Code that gets an object before its fields do can find another value for a missing one.
    isPreprocessed ||=
      zodSchema.def.type === 'pipe' && /"(?:properties|\$ref)":/.test(JSON.stringify(jsonSchema));
    const text = JSON.stringify(jsonSchema['default']);
    if (!defaults.has(zodSchema)) defaults.set(zodSchema, text);
    else if (defaults.get(zodSchema) !== text) delete jsonSchema['default'];
  };
  const libraryOptions = standard.vendor === 'zod' ? { unrepresentable: 'any', override } : {};
  // Zod does not tell a generated default, such as an id or the time, from a constant. A migration must not give it to all rows.
  standard.jsonSchema.output({ target: 'draft-2020-12', libraryOptions });
  await sleep(TICK_MS);
  const schema = standard.jsonSchema.output({ target: 'draft-2020-12', libraryOptions });
  if (hasClosedIntersection(schema))
    throw badRequest(
      'zod cannot merge the sides of an intersection; use extend() or catchall() in place of and()',
    );
  if (!isPreprocessed) return schema;
  const { $comment } = schema;
  return {
    ...schema,
    $comment: typeof $comment === 'string' ? `${$comment} ${DERIVES_VALUES}` : DERIVES_VALUES,
  };
}

/** Whether an `allOf` that zod has not merged could have a side that forbids the fields of another. */
function hasClosedIntersection(part: unknown): boolean {
  if (typeof part !== 'object' || part === null) return false;
  const { allOf } = part as { readonly allOf?: unknown };
  const sides = Array.isArray(allOf) && allOf.length > 1 ? JSON.stringify(allOf) : '';
  return (
    /"additionalProperties":false|"propertyNames":|"\$ref":/.test(sides) ||
    Object.values(part).some(hasClosedIntersection)
  );
}

/** Removes the rules that would refuse a value of the codec, and takes defaults from what the model reads, which zod's annotations can miss. */
function fitToCodec({ zodSchema, jsonSchema }: ZodPart): void {
  const { type, shape, catchall, entries = {}, checks = [] } = zodSchema.def;
  Object.assign(jsonSchema, WRITTEN_AS[type]);
  if (catchall?.def.type === 'never') jsonSchema['$comment'] = READS_STRICTLY;
  const members = Object.entries(entries).filter(([, value]) => typeof value === 'number');
  if (members.length > 0)
    jsonSchema['$comment'] = [
      ENUM_MEMBERS_PREFIX,
      ...members.map(([name, value]) => `${name}=${value}`),
    ].join(' ');
  // The schema of a pipe is that of its last stage, but a stored value must also pass the others.
  const inputs = listStages(zodSchema)
    .slice(0, -1)
    .filter(({ def }) => def.type !== 'transform');
  if (inputs.length > 0) jsonSchema['$comment'] = READ_RULE_PREFIX + inputs.map(describeInput).join(' ');
  // JSON Schema has no flags for patterns, and unlike zod it has no tolerance for multiples.
  if (checks.some(({ _zod }) => /[ims]/.test(_zod.def.pattern?.flags ?? ''))) {
    delete jsonSchema['pattern'];
    delete jsonSchema['allOf'];
  }
  if (!Number.isInteger(jsonSchema['multipleOf'])) delete jsonSchema['multipleOf'];
  const { required = [] } = jsonSchema as { readonly required?: readonly string[] };
  // The copy of a model that has an id refers to it, and has no fields of its own.
  if (shape !== undefined && 'properties' in jsonSchema) {
    // Zod 4.6.7 refuses a missing key for `z.unknown()`, although that field accepts undefined.
    const refused = new Set(read(zodSchema, {})?.issues?.map(({ path }) => path?.[0]));
    jsonSchema['required'] = Object.keys(shape).filter((name) => {
      const absent = read(shape[name], undefined);
      if (absent === undefined || absent.issues !== undefined) return required.includes(name);
      return absent.value !== undefined || (required.includes(name) && refused.has(name));
    });
  }
  delete jsonSchema['default'];
  const absent = zodSchema._zod.optin === undefined ? undefined : read(zodSchema, undefined);
  if (absent === undefined || absent.issues !== undefined || absent.value === undefined) return;
  try {
    const text = new TextDecoder().decode(toCodec<unknown>(zodSchema, { bigint: true }).encode(absent.value));
    if (JSON.stringify(JSON.parse(text)) === text) jsonSchema['default'] = JSON.parse(text);
  } catch {
    // The model could not read this default back.
  }
}

function listStages(schema: ZodSchema): readonly ZodSchema[] {
  const { in: first, out: second } = schema.def;
  return first === undefined || second === undefined ? [schema] : [first, second].flatMap(listStages);
}

/** The rules for the input of a schema as text. Defaults are left out, because generated ones would make each result differ. */
function describeInput(schema: ZodSchema): string {
  const override = ({ jsonSchema }: ZodPart): void => {
    for (const keyword of ['default', 'title', 'description', 'examples']) delete jsonSchema[keyword];
  };
  const libraryOptions = { unrepresentable: 'any', override };
  const input = schema['~standard'].jsonSchema.input({ target: 'draft-2020-12', libraryOptions });
  return JSON.stringify({ ...input, $schema: undefined });
}

/** The result of a model for a value; undefined if it throws or is asynchronous. */
function read(
  model: ModelSchema,
  value: unknown,
): Awaited<ReturnType<ModelSchema['~standard']['validate']>> | undefined {
  const result = model['~standard'].validate(value);
  if (!('then' in result)) return result;
  result.catch(() => undefined);
  return undefined;
}
