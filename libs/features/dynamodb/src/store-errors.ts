import type { ErrorCode } from '@holdfast/wire';
import { DynamoDbError, type ErrorType, notFound } from './errors.ts';

const TYPES: Readonly<Partial<Record<ErrorCode, ErrorType>>> = {
  HF_UNAUTHENTICATED: 'UnrecognizedClientException',
  HF_FORBIDDEN: 'AccessDeniedException',
  HF_OVERLOADED: 'ThrottlingException',
  HF_QUOTA_EXCEEDED: 'ThrottlingException',
  HF_IDEMPOTENCY_MISMATCH: 'IdempotentParameterMismatchException',
  // The gateway has chosen the revision, so the request was valid. If it was a retry, its write has even been applied.
  HF_COMPACTED: 'InternalServerError',
};

/** A problem document of the store, as far as the translation needs it. */
export interface StoreProblem {
  readonly code: ErrorCode;
  readonly status: number;
  readonly retryable: boolean;
  readonly title: string;
  readonly detail?: string | undefined;
}

/** Translates an error of the store. The SDKs retry `InternalServerError` and `ThrottlingException`, and nothing else. */
export function toDynamoDbError({ code, status, retryable, title, detail }: StoreProblem): DynamoDbError {
  if (code === 'HF_KEYSPACE_NOT_FOUND') return notFound();
  const type = TYPES[code] ?? (retryable || status >= 500 ? 'InternalServerError' : 'ValidationException');
  return new DynamoDbError(type, `${title} (${code})${detail === undefined ? '' : `: ${detail}`}`);
}

/** The status and the body of the response for an error. */
export function formatError({ type, message, members }: DynamoDbError): {
  readonly status: number;
  readonly body: string;
} {
  // The model of the API spells the member of this error with a capital letter.
  const text = type === 'TransactionCanceledException' ? { Message: message } : { message };
  const body = JSON.stringify({ __type: `com.amazonaws.dynamodb.v20120810#${type}`, ...text, ...members });
  return { status: type === 'InternalServerError' ? 500 : 400, body };
}
