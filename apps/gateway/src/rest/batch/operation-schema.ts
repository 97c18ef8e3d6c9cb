import {
  type Exact,
  type GetOperation,
  type KeyWrite,
  type RequestedStep,
  STATEMENT_CHARS_MAX,
} from '@holdfast/client';
import { encodeInt64, encodeUtf8 } from '@holdfast/io';
import {
  Condition,
  HoldfastError,
  IDEMPOTENCY_KEY_BYTES_MAX,
  toPutFlags,
  KEY_BYTES_MAX,
  KEYSPACE_NAME_BYTES_MAX,
  OpKind,
  TTL_MS_MAX,
  PATCHED_PUT_BYTES_MAX,
} from '@holdfast/wire';
import { z } from 'zod';
import { fenceSchema, leaseIdSchema } from '../coordination/coordination-schema.ts';
import { toFence } from '../coordination/write-conditions.ts';
import { readBase64Key } from '../keys/key-target.ts';
import { statementSchema } from '../statements/statement-schema.ts';
import { checkPatchedPut, toFieldCondition, toPatch } from '../values/patch.ts';
import { jsonValueSchema, toStored } from '../values/json-value.ts';

const revision = z.int().min(1);

/** The target of an operation: a key as text, or as bytes. */
export const placeSchema = {
  keyspace: z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX).default('default'),
  key: z.string().optional().describe('1 to 4,096 bytes of UTF-8.'),
  key_base64url: z.string().optional().describe('In place of `key`: any bytes, without padding.'),
};

const conditionSchema = {
  if_revision: z.int().min(0).optional().describe('Only when this is the current revision; 0: no value.'),
  if_absent: z.literal(true).optional().describe('Only when the key has no value.'),
  if_exists: z.literal(true).optional().describe('Only when the key has a value.'),
};

const writeSchema = {
  ...conditionSchema,
  fence: fenceSchema.optional().describe('Only while this grant holds its lock.'),
  idempotency_key: z
    .string()
    .regex(/^[\u0021-\u007e]+$/)
    .max(IDEMPOTENCY_KEY_BYTES_MAX)
    .optional()
    .describe('As `Idempotency-Key` of a single request, in place of the key that the batch gives it.'),
};

/** A condition on the fields of a document. */
export const whereSchema = {
  where: z
    .string()
    .min(1)
    .max(STATEMENT_CHARS_MAX)
    .optional()
    .describe('The key has a value for which this condition, in the language of `WHERE`, is true.'),
  parameters: statementSchema.shape.parameters,
  parameter_types: statementSchema.shape.parameter_types,
};

const existedSchema = {
  return_existed: z.literal(true).optional().describe('The result has `existed`. Costs a read.'),
};

const rowWriteSchema = { ...writeSchema, ...whereSchema, ...existedSchema };

const ttlSchema = z.int().min(0).max(TTL_MS_MAX).optional();
const leaseSchema = leaseIdSchema
  .optional()
  .describe('In place of `ttl_ms`: the key is deleted when this lease ends.');

// Generators name types after the title. Without one, some use the same type for get and delete.
export const putSchema = z
  .strictObject({
    op: z.literal('put'),
    ...placeSchema,
    ...jsonValueSchema,
    ttl_ms: ttlSchema.describe('Time to live, in milliseconds; 0: no expiry. Default: that of the keyspace.'),
    keep_ttl: z.boolean().optional().describe('In place of `ttl_ms`: the key keeps its expiry.'),
    lease: leaseSchema,
    patch: z
      .boolean()
      .optional()
      .describe('The value is a JSON Patch, and its result for the stored document is put.'),
  })
  .meta({ title: 'PutStep' });
const patchMembers = {
  ...placeSchema,
  value: jsonValueSchema.value.describe('The patch.'),
  base64: jsonValueSchema.base64.describe('In place of `value`: the bytes of its text.'),
  create: z.boolean().optional().describe('Patch a key without a value as if it had an empty object.'),
  return: z
    .enum(['new', 'old'])
    .optional()
    .describe('The result has the document after the patch, or the one before it.'),
  ttl_ms: ttlSchema.describe(
    'A new time to live, in milliseconds; 0: no expiry. Default: the key keeps its expiry.',
  ),
  lease: leaseSchema,
};
export const patchSchema = z
  .strictObject({ op: z.literal('patch').describe('A JSON Patch (RFC 6902).'), ...patchMembers })
  .meta({ title: 'PatchStep' });
export const mergeSchema = z
  .strictObject({ op: z.literal('merge').describe('A merge patch (RFC 7396).'), ...patchMembers })
  .meta({ title: 'MergeStep' });
export const deleteSchema = z
  .strictObject({ op: z.literal('delete'), ...placeSchema })
  .meta({ title: 'DeleteStep' });
export const incrementOpSchema = z
  .strictObject({
    op: z.literal('increment'),
    ...placeSchema,
    delta: z.int().default(1),
    ttl_ms: ttlSchema.describe('Time to live of a counter that begins with this, in milliseconds.'),
    lease: leaseSchema,
  })
  .meta({ title: 'IncrementStep' });
export const getSchema = z.strictObject({ op: z.literal('get'), ...placeSchema }).meta({ title: 'GetStep' });

/** An operation of a batch. */
export const operationSchema = z.discriminatedUnion('op', [
  getSchema.extend({ revision: revision.optional().describe('Read as it was at this revision.') }),
  putSchema.extend(rowWriteSchema),
  deleteSchema.extend(rowWriteSchema),
  incrementOpSchema.extend(writeSchema),
  patchSchema.extend(rowWriteSchema),
  mergeSchema.extend(rowWriteSchema),
]);

type Place = Readonly<Pick<z.output<typeof getSchema>, 'keyspace' | 'key' | 'key_base64url'>>;
type Conditions = Readonly<{
  if_revision?: number | undefined;
  if_absent?: true | undefined;
  if_exists?: true | undefined;
}>;

export type BatchOperation = (KeyWrite | Exact<GetOperation & { readonly kind: typeof OpKind.get }>) & {
  readonly keyspace: string;
};

/** @throws HoldfastError HF_BAD_REQUEST, HF_KEY_INVALID, HF_KEY_TOO_LARGE, HF_VALUE_TOO_LARGE. */
export function toOperation(request: z.output<typeof operationSchema>): BatchOperation {
  const { keyspace } = request;
  const key = decodeKey(request);
  switch (request.op) {
    case 'get':
      return { kind: OpKind.get, keyspace, key, revision: request.revision };
    case 'put':
    case 'patch':
    case 'merge':
      return {
        kind: OpKind.put,
        keyspace,
        key,
        ...toWritten(request),
        lease: request.lease,
        where: toFieldCondition(keyspace, request),
        returnExisted: request.return_existed,
        fence: request.fence && toFence(request.fence, keyspace),
        ...toCondition(request),
      };
    case 'delete':
      return {
        kind: OpKind.delete,
        keyspace,
        key,
        where: toFieldCondition(keyspace, request),
        returnExisted: request.return_existed,
        fence: request.fence && toFence(request.fence, keyspace),
        ...toCondition(request),
      };
    case 'increment':
      return {
        kind: OpKind.increment,
        keyspace,
        key,
        value: encodeInt64(request.delta),
        ttlMs: request.ttl_ms,
        lease: request.lease,
        fence: request.fence && toFence(request.fence, keyspace),
        ...toCondition(request),
      };
  }
}

/** The fields of an operation or of a step that say what it writes. @throws HoldfastError HF_BAD_REQUEST, HF_VALUE_TOO_LARGE. */
export function toWritten(
  request: z.output<typeof putSchema | typeof patchSchema | typeof mergeSchema>,
): Pick<RequestedStep, 'value' | 'contentType' | 'ttlMs' | 'patchFlags'> {
  const ttlMs = request.ttl_ms;
  const hasTtl = ttlMs !== undefined;
  const stored = toStored(
    request,
    request.op === 'put' && request.patch === true ? PATCHED_PUT_BYTES_MAX : undefined,
  );
  if (request.op !== 'put') {
    const { op, create, return: returning } = request;
    const settings = {
      isJsonPatch: op === 'patch',
      create,
      returning,
      hasTtl: hasTtl || request.lease !== undefined,
    };
    return { ...toPatch(stored.value, settings), ttlMs };
  }
  const { patch = false, keep_ttl: keepsTtl = false } = request;
  if (patch) checkPatchedPut(stored);
  if (keepsTtl && hasTtl)
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'keep_ttl and ttl_ms exclude each other' });
  return {
    value: stored.value,
    contentType: stored.contentType,
    ttlMs,
    patchFlags: toPutFlags(patch, keepsTtl),
  };
}

/** @throws HoldfastError HF_BAD_REQUEST unless exactly one of the two is given; HF_KEY_INVALID, HF_KEY_TOO_LARGE. */
export function decodeKey({ key, key_base64url: base64 }: Omit<Place, 'keyspace'>): Uint8Array {
  if ((key === undefined) === (base64 === undefined)) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'exactly one of key and key_base64url is required' });
  }
  const bytes = key === undefined ? readBase64Key(base64 ?? '') : encodeUtf8(key);
  if (bytes === undefined || bytes.length === 0) throw new HoldfastError('HF_KEY_INVALID');
  if (bytes.length > KEY_BYTES_MAX) throw new HoldfastError('HF_KEY_TOO_LARGE');
  return bytes;
}

function toCondition({ if_revision: revisionEquals, if_absent: absent, if_exists: exists }: Conditions) {
  const given = [revisionEquals, absent, exists].filter((condition) => condition !== undefined).length;
  if (given > 1) throw new HoldfastError('HF_BAD_REQUEST', { detail: 'an operation takes one condition' });
  if (revisionEquals !== undefined) {
    return { condition: Condition.revisionEquals, revision: revisionEquals };
  }
  if (absent !== undefined) return { condition: Condition.absent };
  return exists === undefined ? {} : { condition: Condition.exists };
}
