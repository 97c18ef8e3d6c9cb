import {
  count,
  flag,
  header,
  type Json,
  oneOf,
  parameter,
  type Paths,
  ref,
  REQUEST_ID,
  success,
  text,
} from '@holdfast/service/openapi';
import {
  COUNT_KEYS_MAX,
  DELETE_KEYS_DEFAULT,
  DELETE_KEYS_MAX,
  LIST_ROWS_DEFAULT,
  LIST_ROWS_MAX,
} from '../listing/range-request.ts';
import {
  DEADLINE,
  IDEMPOTENCY,
  KEYSPACE,
  LEVEL_HEADER,
  REPLAYED_HEADER,
  READ_LEVEL,
  READ_PROBLEMS,
  WRITE_LEVEL,
  WRITE_PROBLEMS,
  VALUE_ENCODING,
} from './parts.ts';

const SPAN = [
  KEYSPACE,
  parameter('query', 'prefix', 'Keys that begin with this; instead of `start` and `end`.', text),
  parameter('query', 'start', 'First key.', text),
  parameter('query', 'end', 'Key behind the last.', text),
  parameter(
    'query',
    'key_encoding',
    'Keys are given, and shown, as base64url without padding.',
    oneOf('base64url'),
  ),
  parameter('query', 'cursor', 'Where an earlier page ended: the same request, and this.', text),
  parameter('query', 'with_position', 'A response with a `cursor` also has a `position`.', flag),
  DEADLINE,
  REQUEST_ID,
];
const tags = ['Ranges'];

const KEYSPACE_ID = parameter(
  'header',
  'Holdfast-Keyspace-Id',
  'The `id` that the keyspace must have, for a request that continues an earlier one without its cursor. If the keyspace was deleted and created again, the request fails with 404.',
  { type: 'integer', minimum: 1, maximum: 2 ** 31 - 1 },
);

const CURSOR: Json = {
  type: 'string',
  description:
    'Position of the next page, to be used with the same parameters. The listing is complete only when it is absent: a ' +
    'page can have fewer rows than `limit`, or none, where many keys were deleted.',
};

export const RANGE_SCHEMAS: Readonly<Record<string, Json>> = {
  Position: {
    type: 'object',
    description: 'Where the rest begins, for a client that continues with new bounds instead of the cursor.',
    required: ['key_base64url', 'keyspace_id'],
    properties: {
      key_base64url: { type: 'string', description: 'The next `start`; with `reverse`, the next `end`.' },
      keyspace_id: {
        type: 'integer',
        description: 'The value for `Holdfast-Keyspace-Id`; 0 if it is not known yet.',
      },
    },
    additionalProperties: false,
  },
  Row: {
    type: 'object',
    description: 'A key with its value as `value` (JSON), `text` or `base64` (other bytes).',
    required: ['revision'],
    properties: {
      key: { type: 'string', description: 'When the key is UTF-8.' },
      key_base64url: { type: 'string', description: 'In place of `key`.' },
      revision: { type: 'integer' },
      expires_at: {
        type: 'string',
        format: 'date-time',
        description: 'When the value expires; absent: never. Only in listings.',
      },
      content_type: { type: 'string' },
      value: { description: 'JSON, as it was written.' },
      text: { type: 'string' },
      base64: { type: 'string' },
    },
    additionalProperties: false,
  },
  Page: {
    type: 'object',
    required: ['count'],
    properties: {
      rows: { type: 'array', items: ref('Row'), description: 'Absent with `count_only`.' },
      count: { type: 'integer', description: 'Rows of this page, or keys counted.' },
      revision: {
        type: 'integer',
        description:
          'The snapshot that every page of the listing shows. Absent in leaderless keyspaces and with `snapshot=false`.',
      },
      cursor: CURSOR,
      position: ref('Position'),
    },
    additionalProperties: false,
  },
};

export const RANGE_PATHS: Paths = {
  '/v1/keyspaces/{keyspace}/keys': {
    get: {
      operationId: 'listKeys',
      summary: 'Read a part of a keyspace, in the order of keys',
      description:
        'Needs at least one parameter (`prefix=` selects every key), or `Accept: application/x-ndjson`. ' +
        `A page has up to \`limit\` rows (${LIST_ROWS_DEFAULT} by default, ${LIST_ROWS_MAX} at most) and about 4 MiB. ` +
        'With `Accept: application/x-ndjson`, rows come as lines without a limit, as fast as they are read; the last ' +
        'line is `{"end": {"count": …}}`, and a listing without it is not complete.',
      tags,
      parameters: [
        ...SPAN,
        parameter(
          'query',
          'limit',
          `Rows at most; with \`count_only\`, keys counted at most (${COUNT_KEYS_MAX} by default).`,
          count(COUNT_KEYS_MAX),
        ),
        parameter('query', 'reverse', 'From the last key to the first.', flag),
        parameter('query', 'keys_only', 'Without values.', flag),
        parameter('query', 'count_only', 'Without rows.', flag),
        parameter(
          'query',
          'snapshot',
          'With `false`, each range is read in its latest state instead of all at one revision, so the listing can show a part of a transaction.',
          { type: 'boolean', default: true },
        ),
        ...READ_LEVEL,
        VALUE_ENCODING,
        KEYSPACE_ID,
      ],
      responses: {
        ...READ_PROBLEMS,
        200: {
          description: 'A page, or lines.',
          headers: { ...LEVEL_HEADER, 'Holdfast-Revision': header('The snapshot.', 'integer') },
          content: {
            'application/json': { schema: ref('Page') },
            'application/x-ndjson': { schema: text },
          },
        },
      },
    },
    delete: {
      operationId: 'deleteKeys',
      summary: 'Delete a part of a keyspace',
      description:
        'The keys are deleted in parts. Each part is atomic, the whole is not. Repeat with `cursor` until it is absent; when a ' +
        'part fails, the response has the progress so far. With an `Idempotency-Key`, part i has the key `<key>#<i>`. Needs one of `prefix`, `start` and `end`; ' +
        'only `prefix` can be empty.',
      tags,
      parameters: [
        ...SPAN,
        ...WRITE_LEVEL,
        ...IDEMPOTENCY,
        KEYSPACE_ID,
        parameter('query', 'limit', 'Keys removed at most.', {
          ...count(DELETE_KEYS_MAX),
          default: DELETE_KEYS_DEFAULT,
        }),
      ],
      responses: {
        ...WRITE_PROBLEMS,
        200: success(
          'Removed, durable on a majority.',
          {
            type: 'object',
            required: ['deleted'],
            properties: { deleted: { type: 'integer' }, cursor: CURSOR, position: ref('Position') },
            additionalProperties: false,
          },
          {
            ...LEVEL_HEADER,
            ...REPLAYED_HEADER,
            'Holdfast-Revision': header('Of the last part.', 'integer'),
          },
        ),
      },
    },
  },
};
