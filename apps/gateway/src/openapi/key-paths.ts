import {
  header,
  json,
  type Json,
  oneOf,
  parameter,
  type Paths,
  ref,
  REQUEST_ID,
  schemaOf,
  success,
  text,
} from '@holdfast/service/openapi';
import { countedSchema, elementChangeSchema, incrementSchema, revisionSchema } from '../key-routes.ts';
import {
  CONDITION_PROBLEM,
  DEADLINE,
  IDEMPOTENCY,
  KEYSPACE,
  LEVEL_HEADER,
  READ_LEVEL,
  READ_PROBLEMS,
  REPLAYED_HEADER,
  REVISION_HEADERS,
  WRITE_LEVEL,
  WRITE_PROBLEMS,
  VALUE_ENCODING,
} from './parts.ts';

const ADDRESS = [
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
const CONDITIONS = [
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
const TIME_TO_LIVE = [
  parameter('query', 'ttl', `Time to live. ${TTL_FORMS}`, TTL_TEXT),
  parameter('header', 'Holdfast-TTL', `Time to live; in place of \`ttl\`. ${TTL_FORMS}`, TTL_TEXT),
];
const CONTEXT = parameter(
  'header',
  'Holdfast-Context',
  'In a leaderless keyspace with concurrent values: what a read or an earlier write has returned. The write replaces exactly that; without it, a put adds a value beside the others.',
  { ...text, pattern: '^[A-Za-z0-9_-]{1,512}$' },
);
const CONTEXT_HEADER = {
  'Holdfast-Context': header(
    'In a leaderless keyspace with concurrent values: for the write that replaces what this response is about. Absent after a write when the key has other values.',
  ),
};
const WRITTEN = {
  ...WRITE_PROBLEMS,
  ...CONDITION_PROBLEM,
  200: success('Durable on a majority.', schemaOf(revisionSchema, 'output'), {
    ...REVISION_HEADERS,
    ...LEVEL_HEADER,
    ...REPLAYED_HEADER,
    ...CONTEXT_HEADER,
    'Holdfast-Existed': header('`true` or `false`, where it was asked for: the key had a value before.'),
  }),
};
const BINARY: Json = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };
const BYTES: Json = {
  ...BINARY,
  'application/json': { schema: {} },
  'text/plain': { schema: text },
};
const EXPIRY_HEADER = {
  'Holdfast-Expires-At': header('Expiry of the value; absent when it has none.'),
};
const CONCURRENT_VALUES: Json = {
  type: 'object',
  required: ['values'],
  properties: { values: { type: 'array', items: ref('Row') } },
  additionalProperties: false,
};
const SEVERAL_VALUES = {
  300: success(
    'In a leaderless keyspace with concurrent values: the key has several, from the first written to the last.',
    CONCURRENT_VALUES,
    { 'Holdfast-Revision': REVISION_HEADERS['Holdfast-Revision'], ...LEVEL_HEADER, ...CONTEXT_HEADER },
  ),
};
const TELL_EXISTED = parameter(
  'header',
  'Holdfast-Tell-Existed',
  'Return in `Holdfast-Existed` whether the key had a value before. Costs a read.',
  oneOf('true'),
);
const REPEATED = parameter(
  'header',
  'Holdfast-Repeated',
  'This request was sent before, and got no answer. A leaderless keyspace remembers no idempotency keys: it does not count again, and answers that the outcome is unknown.',
  oneOf('true'),
);
const NOT_MODIFIED = { 304: { description: 'The reader has this revision.' } };
const IF_NONE_MATCH = parameter(
  'header',
  'If-None-Match',
  'Answer 304 when this is the revision. Not in leaderless keyspaces.',
  text,
);
const tags = ['Keys'];

export const KEY_PATHS: Paths = {
  '/v1/keyspaces/{keyspace}/keys/{key}': {
    get: {
      operationId: 'getKey',
      summary: 'Read a value',
      tags,
      parameters: [...ADDRESS, ...READ_LEVEL, IF_NONE_MATCH, VALUE_ENCODING],
      responses: {
        ...READ_PROBLEMS,
        ...NOT_MODIFIED,
        ...SEVERAL_VALUES,
        200: {
          description: 'The value, with the content type it was written with.',
          headers: { ...REVISION_HEADERS, ...LEVEL_HEADER, ...EXPIRY_HEADER, ...CONTEXT_HEADER },
          content: BYTES,
        },
      },
    },
    head: {
      operationId: 'headKey',
      summary: 'Read the revision and type of a value, without the value',
      tags,
      parameters: [...ADDRESS, ...READ_LEVEL, IF_NONE_MATCH],
      responses: {
        ...READ_PROBLEMS,
        ...NOT_MODIFIED,
        200: {
          description: 'There is a value.',
          headers: { ...REVISION_HEADERS, ...LEVEL_HEADER, ...EXPIRY_HEADER, ...CONTEXT_HEADER },
        },
      },
    },
    put: {
      operationId: 'putKey',
      summary: 'Write a value',
      description:
        'The body is the value: any bytes, returned with their content type. JSON is validated and stored as written.',
      tags,
      parameters: [
        ...ADDRESS,
        ...CONDITIONS,
        ...TIME_TO_LIVE,
        TELL_EXISTED,
        ...WRITE_LEVEL,
        CONTEXT,
        ...IDEMPOTENCY,
      ],
      // Only one media type, because several generators cannot choose between more.
      requestBody: { description: 'Up to 1 MiB, of any media type.', content: BINARY },
      responses: WRITTEN,
    },
    delete: {
      operationId: 'deleteKey',
      summary: 'Remove a key',
      tags,
      parameters: [...ADDRESS, ...CONDITIONS, TELL_EXISTED, ...WRITE_LEVEL, CONTEXT, ...IDEMPOTENCY],
      responses: WRITTEN,
    },
  },
  '/v1/keyspaces/{keyspace}/keys/{key}:increment': {
    post: {
      operationId: 'incrementKey',
      summary: 'Add to a counter',
      description:
        'A counter is a JSON integer; a missing key counts from 0. The increment that creates a counter sets its expiry; ' +
        'later ones keep it.',
      tags,
      parameters: [...ADDRESS, ...CONDITIONS, ...TIME_TO_LIVE, ...WRITE_LEVEL, REPEATED, ...IDEMPOTENCY],
      requestBody: { required: false, content: json(schemaOf(incrementSchema, 'input')) },
      responses: {
        ...WRITTEN,
        200: success('Durable on a majority.', schemaOf(countedSchema, 'output'), {
          ...REVISION_HEADERS,
          ...LEVEL_HEADER,
          ...REPLAYED_HEADER,
        }),
      },
    },
  },
  '/v1/keyspaces/{keyspace}/keys/{key}:change': {
    post: {
      operationId: 'changeSet',
      summary: 'Add elements to a set, and remove others',
      description:
        'Only in a leaderless keyspace of sets, where the changes of all replicas merge. A removal removes what a read with the same ' +
        'level and `Holdfast-Min-Revision` would return; an element that is added elsewhere at the same time stays.',
      tags,
      parameters: [...ADDRESS, ...WRITE_LEVEL],
      requestBody: { required: true, content: json(schemaOf(elementChangeSchema, 'input')) },
      responses: {
        ...WRITE_PROBLEMS,
        200: success(
          'On the disks of as many replicas as the level says.',
          schemaOf(revisionSchema, 'output'),
          {
            ...REVISION_HEADERS,
            ...LEVEL_HEADER,
          },
        ),
      },
    },
  },
};
