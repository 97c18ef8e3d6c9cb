import type { NodeId, Revision } from '@holdfast/io';
import { ERRORS, type ErrorCode, type ErrorInfo, type Outcome } from './errors.ts';
import { KEYSPACE_NAME_BYTES_MAX } from './limits.ts';
import { readViolation, type SchemaViolation } from './schema-violation.ts';

/** For `HF_NOT_UNIQUE`: the index, and the row that has the value. */
export interface UniqueValueConflict {
  readonly index: string;
  /** Name of its keyspace. */
  readonly keyspace: string;
  /** Undefined when the caller cannot read the row. */
  readonly key: Uint8Array | undefined;
  /** The row of the request that has needed the value. Gateways do not report it. */
  readonly rejectedKey?: Uint8Array | undefined;
}

export interface HoldfastErrorOptions {
  /** Details of this occurrence, for people. Never contains keys, values or tokens. */
  readonly detail?: string;
  /** Overrides the default of the table. */
  readonly outcome?: Outcome;
  /** Overrides the default of the table: false when another attempt would fail in the same way. */
  readonly retryable?: boolean;
  /** Milliseconds before a retry makes sense. */
  readonly retryAfterMs?: number;
  /** For a failed condition: the current revision, 0 when the key does not exist. For `HF_WRITE_EXPIRED`: that of the clock. */
  readonly revision?: Revision;
  /** The node that probably leads the range. */
  readonly leaderHint?: NodeId;
  readonly conflict?: UniqueValueConflict | undefined;
  readonly cause?: unknown;
}

/** Without a detail of their own, these errors get their description, which names the limits. */
const ABOUT_LIMITS: ReadonlySet<ErrorCode> = new Set([
  'HF_KEY_TOO_LARGE',
  'HF_VALUE_TOO_LARGE',
  'HF_BATCH_TOO_LARGE',
  'HF_VALUE_NOT_INDEXABLE',
] as const);

/** An expected failure with a code of the table. Programmer errors are `AssertionError`s. */
export class HoldfastError extends Error {
  override readonly name: string = 'HoldfastError';
  readonly code: ErrorCode;
  readonly outcome: Outcome;
  readonly retryable: boolean;
  readonly detail: string | undefined;
  readonly retryAfterMs: number | undefined;
  readonly revision: Revision | undefined;
  readonly leaderHint: NodeId | undefined;
  readonly conflict: UniqueValueConflict | undefined;

  constructor(code: ErrorCode, options: HoldfastErrorOptions = {}) {
    const detail = options.detail ?? (ABOUT_LIMITS.has(code) ? ERRORS[code].description : undefined);
    super(`${code}: ${detail ?? ERRORS[code].title}`, { cause: options.cause });
    this.code = code;
    this.outcome = options.outcome ?? ERRORS[code].outcome;
    this.retryable = options.retryable ?? ERRORS[code].retryable;
    this.detail = detail;
    this.retryAfterMs = options.retryAfterMs;
    this.revision = options.revision;
    this.leaderHint = options.leaderHint;
    this.conflict = options.conflict;
  }

  /** For `HF_SCHEMA_VIOLATION`: the place in the value, and the rule that it breaks. */
  get schemaViolation(): SchemaViolation | undefined {
    return this.code === 'HF_SCHEMA_VIOLATION' ? readViolation(this.detail ?? '') : undefined;
  }

  get info(): ErrorInfo {
    return ERRORS[this.code];
  }
}

/** The detail of an error for a key or a value beyond the limit of its keyspace. */
export function describeExcess(what: 'key' | 'value', { length }: Uint8Array, bytesMax: number): string {
  return `the ${what} has ${length} bytes, the limit of its keyspace is ${bytesMax}`;
}

/** Number of stack frames that V8 captures. Other engines ignore it. */
const capture = Error as { stackTraceLimit?: number };

/**
 * An error that another process has reported. It has no stack, which would only show how frames are read and take
 * longer than the response: a client gets thousands of these per second when a leader is gone.
 */
export function remoteError(code: ErrorCode, options: HoldfastErrorOptions): HoldfastError {
  const { stackTraceLimit } = capture;
  if (stackTraceLimit === undefined) return new HoldfastError(code, options);
  capture.stackTraceLimit = 0;
  try {
    return new HoldfastError(code, options);
  } finally {
    capture.stackTraceLimit = stackTraceLimit;
  }
}

/** The rule that a peer broke, and the label of its counter. */
export type ProtocolViolation =
  | 'magic'
  | 'header-version'
  | 'header-checksum'
  | 'length'
  | 'type'
  | 'flags'
  | 'version'
  | 'checksum'
  | 'malformed'
  | 'limit'
  | 'unexpected';

/** A peer broke the protocol. Its further frames must be ignored: close the connection and count the violation. */
export class ProtocolError extends HoldfastError {
  override readonly name: string = 'ProtocolError';
  readonly violation: ProtocolViolation;

  constructor(violation: ProtocolViolation, detail: string) {
    super('HF_PROTOCOL', { detail: `${violation}: ${detail}` });
    this.violation = violation;
  }
}

/** Whether this is a {@link HoldfastError} with one of the codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is HoldfastError {
  return error instanceof HoldfastError && codes.includes(error.code);
}

/** A copy of an error with other words, such as the place at which it has occurred. It keeps its class and its other members. */
export function withDetail(cause: HoldfastError, detail: string): HoldfastError {
  const copy = Object.assign(new HoldfastError(cause.code, { detail, cause }), cause, { detail });
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(cause) as object) as HoldfastError;
}

/** The same words for a keyspace that does not exist and for one that is hidden from the caller. @param name empty: unknown */
export function describeMissingKeyspace(name = ''): string | undefined {
  return name === ''
    ? undefined
    : `there is no keyspace ${JSON.stringify(name.slice(0, KEYSPACE_NAME_BYTES_MAX))}, or this token has no rights in it`;
}

export function keyspaceNotFound(name: string): HoldfastError {
  return new HoldfastError('HF_KEYSPACE_NOT_FOUND', { detail: describeMissingKeyspace(name) });
}

/** @param detail names the invalid input, and what is valid */
export function badRequest(detail: string): HoldfastError {
  return new HoldfastError('HF_BAD_REQUEST', { detail });
}

/** An `HF_CURSOR_INVALID`. @param reason a clause about the cursor, such as `it is cut off` */
export function invalidCursor(reason: string): HoldfastError {
  return new HoldfastError('HF_CURSOR_INVALID', { detail: `invalid cursor: ${reason}` });
}
