import { HTTP_HEADER_BYTES_MAX } from '@holdfast/http';
import { type Json, text } from '@holdfast/http/openapi';
import { z } from 'zod';
import { jsonValueSchema } from '../values/json-value.ts';

/** Most requests in one pipeline. */
export const PIPELINE_REQUESTS_MAX = 128;
/** Largest body of a pipeline, in bytes. */
export const PIPELINE_BYTES_MAX = 256 * 1024;

/** A field value as a parser of HTTP would return it (RFC 9110, section 5.5). */
const FIELD_VALUE = /^(?:[!-~\u0080-\u00ff](?:[\t -~\u0080-\u00ff]*[!-~\u0080-\u00ff])?)?$/;

/** One request of a pipeline. */
export const requestSchema = z
  .strictObject({
    method: z.enum(['GET', 'PUT', 'PATCH', 'DELETE', 'POST']),
    target: z
      .string()
      .max(HTTP_HEADER_BYTES_MAX)
      .regex(/^[!-~]+$/)
      .describe('The path and the query, percent-encoded.'),
    headers: z
      .record(z.string().regex(/^[a-z0-9-]+$/), z.string().regex(FIELD_VALUE))
      .optional()
      .describe('With names in lower case, and without `authorization`.'),
    value: jsonValueSchema.value.describe('The body as JSON. It is passed on as it is written here.'),
    text: z.string().optional().describe('The body as text.'),
    base64: jsonValueSchema.base64.describe('The body as bytes.'),
  })
  .meta({ title: 'PipelinedRequest' });

/** The body of `POST /v1/pipeline`. */
export const pipelineSchema = z.strictObject({
  requests: z.array(requestSchema).min(1).max(PIPELINE_REQUESTS_MAX),
});

/** {@link pipelineSchema} without its requests, because an invalid one fails alone. */
export const envelopeSchema = z.strictObject({
  requests: z.array(z.unknown()).min(1).max(PIPELINE_REQUESTS_MAX),
});

export const PIPELINE_SCHEMAS: Readonly<Record<string, Json>> = {
  PipelinedResponse: {
    type: 'object',
    description:
      'One line of the response to a pipeline. The body is its last member, directly after `headers`.',
    required: ['index'],
    properties: {
      index: { type: 'integer', description: 'The position of its request, from 0.' },
      send_alone: {
        type: 'boolean',
        description:
          'In place of a response: the request has had no effect, and must be sent outside of a pipeline.',
      },
      status: { type: 'integer' },
      headers: { type: 'object', additionalProperties: text, description: 'With names in lower case.' },
      value: { description: 'A body that is JSON on one line, byte for byte.' },
      text: { ...text, description: 'Another body that is UTF-8.' },
      base64: { ...text, description: 'Any other body.' },
    },
    additionalProperties: false,
  },
};
