import { findJsonProblem } from '@holdfast/json';
import { QUERY_CHARS_MAX } from '../language/token-stream.ts';
import { decodeUtf8, encodeUtf8, type KeyInterval, keyText, utf8 } from '@holdfast/io';
import type { ResumePoint } from '../execute/page.ts';
import { type Value, valueOfJson } from '../value/value.ts';
import type { TableBindings } from '../plan/table-plan.ts';
import { SUBQUERIES_MAX } from '../language/subqueries.ts';
import type { Bindings } from '../language/expression-parser.ts';

/** A statement as it is sent to the ranges. */
export interface SentStatement {
  readonly text: string;
  /** JSON texts. */
  readonly parameters: readonly string[];
  /** The time for all time functions, equal for all ranges: milliseconds since 1970. */
  readonly nowMs: number;
  /** Only rows with these keys exist for the statement; undefined = all. */
  readonly keys: readonly KeyInterval[] | undefined;
  /** JSON texts: see `Bindings.subqueries`. */
  readonly subqueries?: readonly string[] | undefined;
  /** For a join: see `TableBindings`. The values are JSON texts. */
  readonly join?: { readonly table: number; readonly values: readonly string[] } | undefined;
}

/** A range, and the keys that it has to evaluate. An empty end is that of the keyspace. */
interface RequestedRange extends KeyInterval {
  readonly range: number;
}

/** Most ranges of one request. */
export const JOINT_RANGES_MAX = 1024;

/** A request about the rows of a keyspace. JSON on the wire; byte strings have one character per byte. */
export type QueryRequest =
  | (SentStatement & {
      readonly kind: 'page';
      /** See `PageRequest`. */
      readonly after: Uint8Array | undefined;
      readonly resume: ResumePoint | undefined;
      readonly rowsMax: number;
      /** Include the plan in the response. */
      readonly explain: boolean;
      /** Inside a transaction, and only there: see `PageRequest`. The response then has a check for the commit. */
      readonly hidden?: readonly Uint8Array[] | undefined;
    })
  /** Returns the first pages of several ranges with the same leader: see `encodeJointAnswer`. */
  | (SentStatement & {
      readonly kind: 'pages';
      readonly after: Uint8Array | undefined;
      readonly rowsMax: number;
      readonly ranges: readonly RequestedRange[];
      /** The node chooses the revision, and reads only ranges that can be read by an index: see `JointAnswer`. */
      readonly isFirst: boolean;
    })
  /** Returns the access path of a statement. */
  | (SentStatement & { readonly kind: 'plan' })
  /** Returns nothing. A new client learns the ranges of a keyspace by sending it. */
  | { readonly kind: 'probe' };

/** Maximum number of parameters of a statement. */
export const PARAMETERS_MAX = 1024;
const SPANS_MAX = 4096;

/** Bytes that are not a valid request. */
export class QueryRequestError extends Error {
  override readonly name = 'QueryRequestError';
}

export function encodeQueryRequest(request: QueryRequest): Uint8Array {
  return utf8(JSON.stringify(requestToJson(request)));
}

const JOINT_HEAD = utf8('{"kind":"pages"');

/** Whether an encoded request is for several ranges. */
export function isMultiRangeRequest(bytes: Uint8Array): boolean {
  return JOINT_HEAD.every((byte, i) => bytes[i] === byte);
}

/** Converts byte strings to text. Hand-written, because a callback for each member costs more than all the rest. */
function requestToJson(request: QueryRequest): object {
  switch (request.kind) {
    case 'plan':
      return { ...request, keys: request.keys?.map(jsonOfSpan) };
    case 'pages': {
      const { keys, after, rowsMax, ranges } = request;
      return {
        ...request,
        keys: keys?.map(jsonOfSpan),
        after: after === undefined ? undefined : keyText(after),
        rowsMax: rowsMax === Number.POSITIVE_INFINITY ? undefined : rowsMax,
        ranges: ranges.map(({ range, start, end }) => [range, keyText(start), keyText(end)]),
      };
    }
    case 'page': {
      const { keys, after, resume, rowsMax, hidden } = request;
      return {
        ...request,
        hidden: hidden?.map((key) => keyText(key)),
        keys: keys?.map(jsonOfSpan),
        after: after === undefined ? undefined : keyText(after),
        resume: jsonOfResume(resume),
        rowsMax: rowsMax === Number.POSITIVE_INFINITY ? undefined : rowsMax,
      };
    }
    default:
      return request;
  }
}

function jsonOfSpan({ start, end }: KeyInterval): object {
  return { start: keyText(start), end: keyText(end) };
}

export function jsonOfResume(resume: ResumePoint | undefined): object | undefined {
  if (resume === undefined) return undefined;
  const { access, position } = resume;
  return { access, position: { ...position, key: keyText(position.key) } };
}

/** @throws QueryRequestError for invalid bytes; nothing from a connection is trusted */
export function decodeQueryRequest(bytes: Uint8Array): QueryRequest {
  const json = parseObject(decodeUtf8(bytes));
  switch (json['kind']) {
    case 'probe':
      return { kind: 'probe' };
    case 'plan':
      return { kind: 'plan', ...parseStatement(json) };
    case 'pages':
      return {
        kind: 'pages',
        ...parseStatement(json),
        after: json['after'] === undefined ? undefined : parseBytes(json['after']),
        rowsMax: json['rowsMax'] === undefined ? Number.POSITIVE_INFINITY : parseNumber(json['rowsMax']),
        ranges: parseList(json['ranges'], JOINT_RANGES_MAX).map((range): RequestedRange => {
          const [id, start, end] = parseList(range, 3);
          return { range: parseNumber(id), start: parseBytes(start), end: parseBytes(end) };
        }),
        isFirst: json['isFirst'] === true,
      };
    case 'page':
      return {
        kind: 'page',
        ...parseStatement(json),
        after: json['after'] === undefined ? undefined : parseBytes(json['after']),
        resume: json['resume'] === undefined ? undefined : parseResume(json['resume']),
        rowsMax: json['rowsMax'] === undefined ? Number.POSITIVE_INFINITY : parseNumber(json['rowsMax']),
        explain: json['explain'] === true,
        ...(json['hidden'] !== undefined && { hidden: parseList(json['hidden'], SPANS_MAX).map(parseBytes) }),
      };
    default:
      throw new QueryRequestError('a request of an unknown kind');
  }
}

/** The values that the parser needs besides the text. @throws QueryRequestError for a parameter that could not be stored */
export function parseBindings({
  parameters,
  nowMs,
  subqueries,
  join,
}: Omit<SentStatement, 'text' | 'keys'>): Bindings & { readonly join?: TableBindings | undefined } {
  return {
    parameters: parameters.map((json, i) => parseValue(json, `the parameter $${i + 1}`)),
    parameterTexts: parameters,
    nowMs,
    subqueries: subqueries?.map((json) => parseValue(json, 'the result of a subquery')),
    join: join && {
      table: join.table,
      values: join.values.map((json) => parseValue(json, 'a value of a join')),
    },
  };
}

/** @param subject names the value in the error @throws QueryRequestError */
export function parseValue(json: string, subject: string): Value {
  const bytes = encodeUtf8(json);
  const problem = bytes === undefined ? 'it is not UTF-8' : findJsonProblem(bytes);
  if (problem !== undefined) throw new QueryRequestError(`${subject} is not valid JSON: ${problem}`);
  return valueOfJson(json);
}

type Json = Readonly<Record<string, unknown>>;

function parseStatement({ text, parameters, nowMs, keys, subqueries, join }: Json): SentStatement {
  if (typeof text !== 'string' || text.length > QUERY_CHARS_MAX)
    throw new QueryRequestError('the statement is too long');
  return {
    text,
    parameters: parseList(parameters, PARAMETERS_MAX).map(parseText),
    nowMs: parseNumber(nowMs),
    keys: keys === undefined ? undefined : parseList(keys, SPANS_MAX).map(parseSpan),
    ...(subqueries !== undefined && { subqueries: parseList(subqueries, SUBQUERIES_MAX).map(parseText) }),
    ...(join !== undefined && { join: parseJoin(join) }),
  };
}

function parseJoin(json: unknown): SentStatement['join'] {
  const { table, values } = expectObject(json);
  return { table: parseNumber(table), values: parseList(values, QUERY_CHARS_MAX).map(parseText) };
}

export function parseSpan(json: unknown): KeyInterval {
  const { start, end } = expectObject(json);
  return { start: parseBytes(start), end: parseBytes(end) };
}

export function parseResume(json: unknown): ResumePoint {
  const { access, position } = expectObject(json);
  const { branch, key } = expectObject(position);
  return {
    access: access === undefined ? undefined : parseText(access),
    position: { branch: parseNumber(branch), key: parseBytes(key) },
  };
}

/** @throws QueryRequestError */
export function parseObject(text: string | undefined): Json {
  try {
    return expectObject(JSON.parse(text ?? ''));
  } catch {
    throw new QueryRequestError('not a JSON object');
  }
}

export function expectObject(value: unknown): Json {
  if (typeof value !== 'object' || value === null) throw new QueryRequestError('an object was expected');
  return value as Json;
}

export function parseList(value: unknown, itemsMax: number): readonly unknown[] {
  if (!Array.isArray(value) || value.length > itemsMax) throw new QueryRequestError('a list was expected');
  return value;
}

export function parseNumber(value: unknown): number {
  if (!Number.isSafeInteger(value) || (value as number) < 0)
    throw new QueryRequestError('a number was expected');
  return value as number;
}

export function parseText(value: unknown): string {
  if (typeof value !== 'string') throw new QueryRequestError('a text was expected');
  return value;
}

/** The bytes of `keyText`. */
export function parseBytes(value: unknown): Uint8Array {
  const text = parseText(value);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const byte = text.charCodeAt(i);
    if (byte > 0xff) throw new QueryRequestError('bytes were expected');
    bytes[i] = byte;
  }
  return bytes;
}
