import { ERRORS } from '@holdfast/wire';
import { z } from 'zod';

/** A part of an OpenAPI document. */
export type Json = Readonly<Record<string, unknown>>;
/** Paths by template, with an operation for each method. */
export type Paths = Readonly<Record<string, Readonly<Record<string, Json>>>>;

export const ref = (name: string): Json => ({ $ref: `#/components/schemas/${name}` });
export const text: Json = { type: 'string' };
export const flag: Json = { type: 'boolean' };
export const oneOf = (...values: readonly string[]): Json => ({ type: 'string', enum: values });
export const count = (max?: number): Json => ({
  type: 'integer',
  minimum: 1,
  ...(max === undefined ? {} : { maximum: max }),
});

/** The JSON Schema of a Zod schema. `input`: for requests; `output`: for responses. */
export function toJsonSchema(schema: z.ZodType, io: 'input' | 'output'): Json {
  // Members with unchanged source text can have any JSON, so they have no schema.
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    io,
    unrepresentable: 'any',
    // Go has no literals for objects, but its generator would write one for a default value.
    override: ({ jsonSchema }) => {
      if (typeof jsonSchema.default === 'object') delete jsonSchema.default;
      // The format says it all, and a Python model with both cannot be imported.
      if (io === 'output' && jsonSchema.format?.startsWith('date') === true) delete jsonSchema.pattern;
    },
  });
  return rest;
}

export const header = (description: string, type: 'string' | 'integer' = 'string'): Json => ({
  description,
  schema: { type },
});

export const parameter = (
  place: 'path' | 'query' | 'header',
  name: string,
  description: string,
  schema: Json,
): Json => ({ name, in: place, required: place === 'path', description, schema });

export const json = (schema: Json): Json => ({ 'application/json': { schema } });

export const success = (description: string, schema: Json, headers: Json = {}): Json => ({
  description,
  headers: { ...headers, 'X-Request-Id': header('The name of the request.') },
  content: json(schema),
});

export const problem = (description: string): Json => ({
  description,
  content: { 'application/problem+json': { schema: ref('Problem') } },
});

export const IF_VERSION = parameter(
  'header',
  'If-Match',
  'Fails with 412 unless this is the present `version`, in quotes, or the `revision` of a keyspace. `"0"`: there is none yet.',
  text,
);

export const REQUEST_ID = parameter(
  'header',
  'X-Request-Id',
  'Id of the request in responses and logs.',
  text,
);

/** The body of every failure (RFC 9457). */
const PROBLEM: Json = {
  type: 'object',
  description: 'Why a request failed, and its effect.',
  required: ['type', 'title', 'status', 'code', 'retryable', 'outcome', 'request_id'],
  properties: {
    type: { type: 'string' },
    title: { type: 'string' },
    status: { type: 'integer' },
    detail: { type: 'string' },
    code: { type: 'string', enum: Object.keys(ERRORS), description: 'A code of the table of errors.' },
    retryable: { type: 'boolean', description: 'The same request may succeed when it is sent again.' },
    outcome: {
      type: 'string',
      enum: ['applied', 'not_applied', 'unknown'],
      description: 'The effect of the request.',
    },
    request_id: { type: 'string' },
    revision: {
      type: 'integer',
      description:
        'A refused condition: the current revision, 0 when absent. An expired write: the revision of the clock.',
    },
    conflict: {
      type: 'object',
      description:
        'A value that a unique index allows only once: the index, and the row that has the value if the caller can read it.',
      required: ['index', 'keyspace'],
      properties: { index: { type: 'string' }, keyspace: { type: 'string' }, key: { type: 'string' } },
    },
    statement: {
      type: 'integer',
      description: 'A list of statements: the position of the one that has failed, from 0.',
    },
    count: {
      type: 'integer',
      description:
        'With `statement`: the rows that it would have changed, or has found. A count of keys: those counted so far.',
    },
    deleted: { type: 'integer', description: 'A range deletion: the keys that are certainly deleted.' },
    changes: {
      type: 'object',
      additionalProperties: true,
      description:
        'If a row of a statement has failed: the rows and their reasons, as in the `changes` of a result.',
    },
    cursor: {
      type: 'string',
      description:
        'A change in batches: continues at the batch that has failed, with a new idempotency key. Likewise for an aggregate, and for a count or a deletion of keys.',
    },
    position: {
      type: 'object',
      description: 'With `with_position`, in place of `cursor`.',
      required: ['key_base64url', 'keyspace_id'],
      properties: { key_base64url: { type: 'string' }, keyspace_id: { type: 'integer' } },
    },
    violation: {
      type: 'object',
      description:
        'A value that violates a schema: the JSON pointer into the value, the keyword, and what it requires.',
      required: ['pointer', 'rule', 'message'],
      properties: { pointer: { type: 'string' }, rule: { type: 'string' }, message: { type: 'string' } },
    },
  },
};

export interface ApiDocument {
  readonly openapi: string;
  readonly paths: Paths;
  readonly components: {
    readonly securitySchemes: Json;
    readonly schemas: Readonly<Record<string, Json>>;
  };
}

export interface ApiDescription {
  readonly title: string;
  readonly description: string;
  readonly version: string;
  /** Address of the API. */
  readonly server: string;
  readonly paths: Paths;
  /** Named schemas, except that of problem documents. */
  readonly schemas: Readonly<Record<string, Json>>;
}

/** An OpenAPI 3.1 document of an API with bearer tokens and problem documents. */
export function openApiDocument(api: ApiDescription): ApiDocument & Json {
  const { title, description, version, server, paths, schemas } = api;
  return withWideIntegers({
    openapi: '3.1.0',
    info: { title, description, version, license: { name: 'Apache-2.0', identifier: 'Apache-2.0' } },
    servers: [{ url: server }],
    security: [{ bearer: [] }],
    paths,
    components: {
      securitySchemes: {
        bearer: { type: 'http', scheme: 'bearer', description: 'An API key, or a JWT of a trusted issuer.' },
      },
      schemas: { Problem: PROBLEM, ...schemas },
    },
  });
}

const INT32_MAX = 2 ** 31 - 1;

/** Marks integers that do not fit into 32 bits, so that generated clients use a wider type. */
function withWideIntegers<T>(part: T): T {
  if (Array.isArray(part)) return part.map(withWideIntegers) as T;
  if (typeof part !== 'object' || part === null) return part;
  const copy = Object.fromEntries(
    Object.entries(part).map(([name, value]: [string, unknown]) => [name, withWideIntegers(value)]),
  ) as Record<string, unknown>;
  const { type, maximum, format } = copy;
  const wide = type === 'integer' && !(typeof maximum === 'number' && maximum <= INT32_MAX);
  return (wide && format === undefined ? { ...copy, format: 'int64' } : copy) as T;
}
