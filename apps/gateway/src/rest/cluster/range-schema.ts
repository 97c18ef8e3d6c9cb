import type { Caller } from '@holdfast/access';
import type { ClusterRange } from '@holdfast/client';
import { z } from 'zod';

/** Most ranges in one response, and their default number. */
const RANGES_MAX = 10_000;
const RANGES_DEFAULT = 1000;
const NODES_MAX = 7;
const ID_MAX = 0xffff_ffff;

const placeSchema = z.strictObject({
  keyspace: z.int().min(0).describe('Id of the keyspace.'),
  key: z.string().optional().describe('Like `key_base64url`; also absent when the key is not UTF-8.'),
  key_base64url: z.string().optional().describe('Absent for callers that may not read all keyspaces.'),
});

export const rangeSchema = z.strictObject({
  id: z.int(),
  start: placeSchema.describe('The first key.'),
  end: placeSchema.optional().describe('The first key after it. Absent: it is the last range.'),
  leader: z.int().describe('0 when unknown.'),
  nodes: z.array(z.int()),
});
type RangeJson = z.output<typeof rangeSchema>;

export const decisionSchema = z.strictObject({
  reason: z.string(),
  at: z.iso.datetime(),
});

export const listSchema = z.strictObject({
  after: z.coerce
    .number()
    .int()
    .min(1)
    .optional()
    .describe('Continue after the range with this id: `next` of the last answer.'),
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(RANGES_MAX)
    .default(RANGES_DEFAULT)
    .meta({ description: 'Most ranges, up to 10,000. Default: 1,000.', format: 'int64' }),
});

/** A key at which a range begins, or shall begin. */
export const boundSchema = z
  .strictObject({
    keyspace: z.string().min(1),
    key: z.string().optional().describe('Empty: the first key of the keyspace.'),
    key_base64url: z.base64url().optional().describe('Instead of `key`, for keys that are not UTF-8.'),
  })
  .refine(({ key, key_base64url: encoded }) => (key === undefined) !== (encoded === undefined), {
    error: 'needs key or key_base64url',
  });

export const moveSchema = z.strictObject({
  nodes: z
    .array(z.int().min(1).max(ID_MAX))
    .min(1)
    .max(NODES_MAX)
    .describe('As many as ranges have replicas.'),
});

export const idSchema = z.object({ id: z.coerce.number().int().min(1).max(ID_MAX) });

export function decodeBound({
  key = '',
  key_base64url: encoded,
}: z.output<typeof boundSchema>): string | Uint8Array {
  return encoded === undefined ? key : Buffer.from(encoded, 'base64url');
}

/** The bounds of a range are keys of its rows, so only callers that may read everything get them. */
export function rangeJson({ id, start, end, leader, nodes }: ClusterRange, caller: Caller): RangeJson {
  const toJson = caller.mayCluster('read') ? placeJson : ({ keyspace }: typeof start) => ({ keyspace });
  return {
    id,
    start: toJson(start),
    ...(end !== undefined && { end: toJson(end) }),
    leader,
    nodes: [...nodes],
  };
}

function placeJson({ keyspace, key }: ClusterRange['start']): z.output<typeof placeSchema> {
  const bytes = Buffer.from(key);
  const text = bytes.toString();
  const isText = Buffer.from(text).equals(bytes);
  return { keyspace, ...(isText && { key: text }), key_base64url: bytes.toString('base64url') };
}
