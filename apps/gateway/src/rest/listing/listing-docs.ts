import { flag, type Json, oneOf, parameter, ref, REQUEST_ID, text } from '@holdfast/http/openapi';
import { DEADLINE, KEYSPACE } from '../openapi/parts.ts';

export const SPAN = [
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
  parameter('query', 'with_position', 'A response has a `position` in place of its `cursor`.', flag),
  DEADLINE,
  REQUEST_ID,
];
export const KEYSPACE_ID = parameter(
  'header',
  'Holdfast-Keyspace-Id',
  'The `id` that the keyspace must have, for a request that continues an earlier one without its cursor. If the keyspace was deleted and created again, the request fails with 404.',
  { type: 'integer', minimum: 1, maximum: 2 ** 31 - 1 },
);
export const CURSOR: Json = {
  type: 'string',
  description:
    'Position of the next page, to be used with the same parameters. The listing is complete only when neither it nor `position` is present: a ' +
    'page can have fewer rows than `limit`, or none, where many keys were deleted.',
};

export const SCAN_SCHEMAS: Readonly<Record<string, Json>> = {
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
        description: 'When the value expires; absent if it has no expiry. Only in listings.',
      },
      lease: { type: 'integer', description: 'The id of the lease of the key, if any. Only in listings.' },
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
