import {
  PARAMETER_TYPES,
  STATEMENT_CHARS_MAX,
  STATEMENT_PARAMETERS_MAX,
  STATEMENT_ROWS_MAX,
  type StatementParameters,
  type StatementRequest,
} from '@holdfast/client';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { Char, RawJson, skipComma, skipSpace, skipValue } from '@holdfast/json';
import { HoldfastError } from '@holdfast/wire';
import { z } from 'zod';

/** Largest statement with its parameters, in bytes. */
export const STATEMENT_BODY_BYTES_MAX = 1024 * 1024;

export const statementSchema = z.strictObject({
  query: z
    .string()
    .min(1)
    .max(STATEMENT_CHARS_MAX)
    .describe('The statement. Values are not written into it: `$1`, `$2` … stand for the parameters.'),
  parameters: z
    .instanceof(RawJson)
    .optional()
    .describe('An array with the values of `$1`, `$2` …: any JSON.')
    .meta({ type: 'array', items: {}, maxItems: STATEMENT_PARAMETERS_MAX }),
  parameter_types: z
    .array(z.enum(PARAMETER_TYPES))
    .max(STATEMENT_PARAMETERS_MAX)
    .optional()
    .describe(
      'The type of each parameter; default `json`. A time or a duration is a string of ISO 8601, and a decimal is a number. Each can also be an array of those.',
    ),
  cursor: z
    .string()
    .max(1_000_000)
    .optional()
    .describe('`cursor` of the page before, with the same statement and parameters.'),
  limit: z
    .int()
    .min(1)
    .max(STATEMENT_ROWS_MAX)
    .optional()
    .describe('Rows of one page. A change takes it only for its batches, which have at most 500.'),
  atomic: z
    .literal(false)
    .optional()
    .describe(
      '`false`: an UPDATE or DELETE runs in batches, one for each request, until a response has no `cursor`.',
    ),
});

/** Converts the body for the client. @throws HoldfastError HF_BAD_REQUEST, HF_BATCH_TOO_LARGE */
export function toStatementRequest(
  body: z.output<typeof statementSchema>,
): Pick<StatementRequest, 'text' | keyof StatementParameters | 'cursor' | 'rowsMax' | 'atomic'> {
  const { query, parameters, cursor, limit, atomic } = body;
  // The body can be larger, for the pending writes of a transaction.
  if (Buffer.byteLength(query) + Buffer.byteLength(parameters?.text ?? '') > STATEMENT_BODY_BYTES_MAX) {
    const detail = `the limit of a statement with its parameters is ${STATEMENT_BODY_BYTES_MAX} bytes`;
    throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
  }
  return { text: query, ...readParameters(body), cursor, rowsMax: limit, atomic };
}

/** The members of a request for `$1`, `$2` … */
export type GivenParameters = Pick<z.output<typeof statementSchema>, 'parameters' | 'parameter_types'>;

/** @throws HoldfastError HF_BAD_REQUEST */
export function readParameters(given: GivenParameters): StatementParameters {
  return { parameters: parameterTexts(given.parameters), parameterTypes: given.parameter_types };
}

/** The original texts of the elements of an array. */
function parameterTexts(array: RawJson | undefined): readonly string[] {
  if (array === undefined) return [];
  const bytes = utf8(array.text);
  if (bytes[0] !== Char.openArray) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'parameters: an array was expected' });
  }
  const texts: string[] = [];
  let at = skipSpace(bytes, 1, bytes.length);
  // One more than the limit is enough for the client to reject the statement.
  while (bytes[at] !== Char.closeArray && texts.length <= STATEMENT_PARAMETERS_MAX) {
    const end = skipValue(bytes, at, bytes.length, 0);
    texts.push(decodeUtf8(bytes.subarray(at, end)) ?? '');
    at = skipComma(bytes, end);
  }
  return texts;
}
