import type { Problem as ProblemShape, QueryResult } from '@holdfast/transport/http-api';
import { toBase64url } from '../data/key-name.ts';
import { isRefused, isWellFormed, key } from './session.ts';

/** Longer than the admin app waits for a gateway, in milliseconds. */
const DEADLINE_MS = 70_000;
const NO_MAJORITY = 'No majority of the nodes is available. Start the nodes that are down, and try again';

/** Where and why a document violates the schema of its keyspace. */
export interface Violation {
  /** A JSON pointer; empty for the document as a whole. */
  readonly pointer: string;
  readonly message: string;
  /** The keyword of the schema, or `key` for the key attributes of a table of DynamoDB. */
  readonly rule?: string;
}

/** The used members of a problem document. */
export type Problem = Partial<Omit<ProblemShape, 'code' | 'changes'>> &
  Pick<QueryResult, 'changes'> & { readonly code?: string };

/** A failed request, with the text of its problem document (RFC 9457). */
export class RequestError extends Error {
  readonly status: number;
  readonly code: string;
  /** The outcome of the request. */
  readonly outcome: string;
  readonly isRetryable: boolean;
  readonly violation: Violation | undefined;
  /** Of a statement that has failed for a row. */
  readonly changes: Problem['changes'];

  /** Of a value that a unique index allows only once. */
  readonly conflict: Problem['conflict'];

  constructor(status: number, problem: Problem) {
    super(describeProblem(problem) || `status ${status}`);
    const { code = '', outcome = 'unknown', retryable = false, violation, changes, conflict } = problem;
    this.conflict = conflict;
    this.status = status;
    this.code = code;
    this.outcome = outcome;
    this.isRetryable = retryable;
    this.violation = violation;
    this.changes = changes;
  }
}

function describeProblem({ title, detail, code, conflict }: Problem): string {
  if (conflict !== undefined) {
    const row = conflict.key === undefined ? 'Another row' : `The row “${conflict.key}”`;
    return `${row} already has this value, which the unique index “${conflict.index}” allows only once.`;
  }
  // A client repeats such a request until its deadline, and then has the reason only in the detail.
  if (
    /HF_NO_QUORUM|HF_NOT_LEADER|no leader of the range was found|before: No quorum/.test(detail ?? code ?? '')
  )
    return NO_MAJORITY;
  if (code === 'HF_UNAUTHENTICATED' && detail === undefined) return 'Your sign-in had ended. Try again.';
  if (code === 'HF_FORBIDDEN' && detail === undefined)
    return 'Your grants do not allow this. Ask an administrator for a role that covers it.';
  return [title, detail].filter((part) => part !== undefined).join(': ');
}

export function describeError(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Whether a request that has failed with this error can have had an effect. A lost response body is no `RequestError`. */
export function mayHaveApplied(error: unknown): boolean {
  return !(error instanceof RequestError) || error.outcome !== 'not_applied';
}

/** For a request that changes something. */
export function describeChangeError(error: unknown): string {
  const advice = '. The change may have been applied; check before you repeat it.';
  return describeError(error) + (mayHaveApplied(error) ? advice : '');
}

interface RequestOptions {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly cache?: 'no-store';
  readonly signal?: AbortSignal;
  /** It changes nothing, although its method is not `GET`. */
  readonly isRead?: boolean;
  /** The body has no deadline, so the caller must abort it after a silence. */
  readonly isStream?: boolean;
}

/** 128 random bits as base64url. */
export function randomId(): string {
  return toBase64url(crypto.getRandomValues(new Uint8Array(16)));
}

/** Sends a request with the API key of this tab. @param path relative to the page @throws RequestError */
export async function request(
  path: string,
  { isRead, isStream, ...options }: RequestOptions = {},
): Promise<Response> {
  // Browsers repeat a request whose connection closes, and the admin app refuses a nonce that it has seen.
  const nonce =
    isRead === true || (options.method ?? 'GET') === 'GET' ? undefined : { 'x-console-nonce': randomId() };
  const sentKey = key.peek();
  // With such a header, `fetch` would fail as if the network were down. The server refuses the missing key instead.
  const authorization =
    sentKey === '' || !isWellFormed(sentKey) ? undefined : { authorization: `Bearer ${sentKey}` };
  const deadline = isStream === true ? undefined : AbortSignal.timeout(DEADLINE_MS);
  const signal = AbortSignal.any([options.signal, deadline].filter((one) => one !== undefined));
  let response: Response;
  try {
    response = await fetch(path, {
      ...options,
      signal,
      headers: { ...options.headers, ...authorization, ...nonce },
    });
  } catch (error) {
    if (error instanceof DOMException && error.name === 'AbortError') throw error;
    throw new RequestError(0, { title: 'The admin app does not respond' });
  }
  // The status 300 is a successful read of concurrent values.
  if (response.ok || response.status === 300) return response;
  if (response.status === 401 && key.peek() === sentKey) isRefused.value = true;
  throw new RequestError(response.status, (await response.json().catch(() => ({}))) as Problem);
}
