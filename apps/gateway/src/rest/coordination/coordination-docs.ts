import { Endpoint } from '@holdfast/http';
import {
  type Json,
  json,
  parameter,
  problem,
  REQUEST_ID,
  success,
  text,
  toJsonSchema,
  IF_VERSION,
} from '@holdfast/http/openapi';
import type { z } from 'zod';
import { DEADLINE, IDEMPOTENCY, KEYSPACE, RECORDED_CALL, WRITE_PROBLEMS } from '../openapi/parts.ts';

/** The path of a lock, an election, a queue or a rate limit. */
const NAMED: readonly Json[] = [
  KEYSPACE,
  parameter(
    'path',
    'name',
    '1 to 255 bytes of UTF-8, percent-encoded. It can contain slashes. Grants for a prefix apply to it as to a key.',
    text,
  ),
];

const KEY_FIELDS = { write: IDEMPOTENCY, call: RECORDED_CALL } as const;

interface CoordinationEndpoint {
  readonly operationId: string;
  readonly action?: string;
  readonly summary: string;
  readonly description: string;
  /** Default {@link NAMED}. */
  readonly path?: readonly Json[];
  readonly query?: z.ZodObject;
  readonly body?: z.ZodType;
  /** It takes an idempotency key: as one write, or as a call of `runOnce`. */
  readonly recordedAs?: 'write' | 'call';
  /** It takes `If-Match`. */
  readonly isConditional?: true;
  readonly result: z.ZodType;
}

/** Includes a route of leases, locks, elections, queues or rate limits in the API document. */
export function CoordinationEndpoint(endpoint: CoordinationEndpoint): MethodDecorator {
  const { path = NAMED, query, body, recordedAs, isConditional, result, ...texts } = endpoint;
  const queried = Object.entries(query?.shape ?? {}).map(([name, schema]) => {
    const { description, ...described } = toJsonSchema(schema as z.ZodType, 'output');
    const required = !(schema as z.ZodType).safeParse(undefined).success;
    return { ...parameter('query', name, String(description), described), ...(required && { required }) };
  });
  return Endpoint({
    ...texts,
    parameters: [
      ...path,
      ...queried,
      ...(isConditional ? [IF_VERSION] : []),
      DEADLINE,
      REQUEST_ID,
      ...(recordedAs === undefined ? [] : KEY_FIELDS[recordedAs]),
    ],
    ...(body !== undefined && {
      requestBody: { required: !body.safeParse({}).success, content: json(toJsonSchema(body, 'input')) },
    }),
    responses: {
      ...WRITE_PROBLEMS,
      412: problem(
        isConditional ? 'It has another version.' : 'The lock is not held, or the receipt is stale.',
      ),
      409: problem('The lock is busy, or a concurrent change conflicts.'),
      200: success('The result.', toJsonSchema(result, 'output')),
    },
  });
}
