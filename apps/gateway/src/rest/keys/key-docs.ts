import {
  header,
  type Json,
  oneOf,
  parameter,
  ref,
  REQUEST_ID,
  toJsonSchema,
  success,
  text,
} from '@holdfast/http/openapi';
import {
  CONDITION_PROBLEM,
  DEADLINE,
  KEYSPACE,
  LEVEL_HEADER,
  REPLAYED_HEADER,
  REVISION_HEADERS,
  WRITE_PROBLEMS,
} from '../openapi/parts.ts';
import { revisionSchema } from './key-schema.ts';

export const ADDRESS = [
  KEYSPACE,
  parameter(
    'path',
    'key',
    'The key: 1 to 4,096 bytes of UTF-8, percent-encoded. Slashes may stand as they are. Clients generated for Ruby and ' +
      'Rust write a space as `+`: give `key_encoding=form` with every key there.',
    { ...text, minLength: 1 },
  ),
  parameter(
    'query',
    'key_encoding',
    '`base64url`: the key is base64url without padding, and can be any bytes. `form`: a space is `+`, as generated clients ' +
      'for Ruby and Rust write it.',
    oneOf('base64url', 'form'),
  ),
  DEADLINE,
  REQUEST_ID,
];
export const CONDITIONS = [
  parameter(
    'header',
    'If-Match',
    'Only when this is the current revision (`"<revision>"`, as `ETag` has it; `"0"`: no value), or any is (`*`). What a ' +
      'compressing proxy makes of a tag is taken as well: `W/"7"`, `"7-gzip"`.',
    { ...text, pattern: '^(\\*|(W/)?"(0|[1-9][0-9]{0,15})(-{1,2}[a-z]{1,8})?")$' },
  ),
  parameter('header', 'If-None-Match', 'Only when the key has no value.', oneOf('*')),
];
const TTL_FORMS =
  'Whole seconds, a number with a unit (ms, s, m, h, d), or `never`. Default: that of the keyspace.';
const TTL_TEXT = { ...text, pattern: '^(never|[1-9][0-9]{0,12}(ms|s|m|h|d)?)$' };
export const TIME_TO_LIVE = [
  parameter('query', 'ttl', `Time to live. ${TTL_FORMS}`, TTL_TEXT),
  parameter('header', 'Holdfast-TTL', `Time to live; in place of \`ttl\`. ${TTL_FORMS}`, TTL_TEXT),
];
const KEEP_FORMS =
  'Whole seconds, a number with a unit (ms, s, m, h, d), `never`, or `keep` for the expiry that the key has.';
const KEEP_TEXT = { ...text, pattern: '^(keep|never|[1-9][0-9]{0,12}(ms|s|m|h|d)?)$' };
/** @param byDefault what a request without it means */
export const timeToLiveOrKeep = (byDefault: string): readonly Json[] => [
  parameter('query', 'ttl', `Time to live. ${KEEP_FORMS} Default: ${byDefault}.`, KEEP_TEXT),
  parameter(
    'header',
    'Holdfast-TTL',
    `Time to live; in place of \`ttl\`. ${KEEP_FORMS} Default: ${byDefault}.`,
    KEEP_TEXT,
  ),
];
export const FIELD_CONDITION = [
  parameter(
    'query',
    'where',
    'Only when the key has a value for which this condition, in the language of `WHERE`, is true: `stock >= 1`.',
    { ...text, minLength: 1 },
  ),
  parameter('query', 'parameters', 'A JSON array with the values of `$1`, `$2` … in `where`.', text),
  parameter(
    'query',
    'parameter_types',
    'Their types, separated by commas: `json`, `time`, `duration` or `decimal`.',
    text,
  ),
];
export const PUT_PATCH = parameter(
  'query',
  'patch',
  'The body is a JSON Patch. Its result for the stored document, or for an empty object, is put with the type of the request.',
  { type: 'boolean' },
);
export const PATCH_OPTIONS = [
  parameter('query', 'create', 'Patch a key without a value as if it had an empty object.', {
    type: 'boolean',
  }),
  parameter(
    'query',
    'return',
    'Return the document after the patch, or the one before it.',
    oneOf('new', 'old'),
  ),
];
const PATCH_OPERATION: Json = {
  type: 'object',
  title: 'PatchOperation',
  required: ['op', 'path'],
  properties: {
    op: oneOf(
      'add',
      'remove',
      'replace',
      'move',
      'copy',
      'test',
      'increment',
      'add_to_set',
      'remove_from_set',
      'assign',
    ),
    path: { ...text, description: 'A JSON Pointer (RFC 6901).' },
    from: { ...text, description: 'For `move` and `copy`.' },
    value: { description: 'For all other operations except `remove`.' },
    known: { description: 'For `assign`: the members that it may remove. It keeps all others.' },
    definitions: { description: 'For `assign`: the descriptions for which the numbers in `known` stand.' },
    carried: { description: 'For `assign`: the members of the value that were only copied from a read.' },
    partial: { description: 'For `assign`: `true` if the stored value must be an object.' },
  },
};
export const PATCHES: Json = {
  'application/json-patch+json': { schema: { type: 'array', items: PATCH_OPERATION, maxItems: 1000 } },
  'application/merge-patch+json': { schema: {} },
};
export const CONTEXT = parameter(
  'header',
  'Holdfast-Context',
  'In a leaderless keyspace with concurrent values: what a read or an earlier write has returned. The write replaces exactly that; without it, a put adds a value beside the others.',
  { ...text, pattern: '^[A-Za-z0-9_-]{1,512}$' },
);
export const CONTEXT_HEADER = {
  'Holdfast-Context': header(
    'In a leaderless keyspace with concurrent values: for the write that replaces what this response is about. Absent after a write when the key has other values.',
  ),
};
export const WRITTEN = {
  ...WRITE_PROBLEMS,
  ...CONDITION_PROBLEM,
  200: success('Durable on a majority.', toJsonSchema(revisionSchema, 'output'), {
    ...REVISION_HEADERS,
    ...LEVEL_HEADER,
    ...REPLAYED_HEADER,
    ...CONTEXT_HEADER,
    'Holdfast-Existed': header('`true` or `false`, where it was asked for: the key had a value before.'),
  }),
};
export const PATCHED = {
  ...WRITE_PROBLEMS,
  ...CONDITION_PROBLEM,
  200: success(
    'Durable on a majority.',
    {
      type: 'object',
      required: ['revision'],
      properties: {
        revision: { type: 'integer', description: 'Of the new version.' },
        expires_at: {
          type: 'string',
          format: 'date-time',
          description: 'Expiry of the returned document, if any.',
        },
        lease: { type: 'integer', description: 'The id of the lease of the key, if any.' },
        content_type: text,
        value: { description: 'With `return`: the document, unless it is the old one of a new key.' },
        base64: { ...text, description: 'In place of `value`, with `Holdfast-Value-Encoding`.' },
      },
      additionalProperties: false,
    },
    {
      ...REVISION_HEADERS,
      ...LEVEL_HEADER,
      ...REPLAYED_HEADER,
      'Holdfast-Existed': header('`true` or `false`: the key had a value before.'),
    },
  ),
};
export const BINARY: Json = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };
export const BYTES: Json = {
  ...BINARY,
  'application/json': { schema: {} },
  'text/plain': { schema: text },
};
export const EXPIRY_HEADER = {
  'Holdfast-Expires-At': header('Expiry of the value; absent when it has none.'),
  'Holdfast-Lease': header('The id of the lease that the key is attached to; absent when it has none.'),
};
const CONCURRENT_VALUES: Json = {
  type: 'object',
  required: ['values'],
  properties: { values: { type: 'array', items: ref('Row') } },
  additionalProperties: false,
};
export const SEVERAL_VALUES = {
  300: success(
    'In a leaderless keyspace with concurrent values: the key has several, from the first written to the last.',
    CONCURRENT_VALUES,
    { 'Holdfast-Revision': REVISION_HEADERS['Holdfast-Revision'], ...LEVEL_HEADER, ...CONTEXT_HEADER },
  ),
};
export const RETURN_EXISTED = parameter(
  'header',
  'Holdfast-Return-Existed',
  'Return in `Holdfast-Existed` whether the key had a value before. Costs a read.',
  oneOf('true'),
);
export const NOT_MODIFIED = { 304: { description: 'The reader has this revision.' } };
export const IF_NONE_MATCH = parameter(
  'header',
  'If-None-Match',
  'Answer 304 when this is the revision. Not in leaderless keyspaces.',
  text,
);
