import { type Client, HoldfastError, type Keyspace, type StoredItem } from '@holdfast/client';
import { Violation } from '../../checkers/violation.ts';
import type { TestClock } from '../../rig/cluster.ts';
import type { Observation } from '../history.ts';
import type { Knowledge } from '../knowledge.ts';
import type { Recorder } from '../recorder.ts';
import type { Row } from '../reference/versioned-map.ts';
import type { KeyspaceName, Value } from '../schema.ts';

/** No fault of a process or of the network justifies these, although a retry can succeed or the outcome is unknown. */
const NEVER_TRANSIENT: readonly string[] = ['HF_CONFLICT', 'HF_INTERNAL', 'HF_CORRUPTION'];

/**
 * Sends a request to a gateway without the client library, and returns the JSON body of its response.
 *
 * @param target the path and the query
 * @throws HoldfastError for a problem document or a lost response
 */
export type PlainHttp = (
  method: 'GET' | 'DELETE',
  target: string,
  headers: Readonly<Record<string, string>>,
) => Promise<unknown>;

/** What all sessions of a run share. */
export interface SessionContext {
  readonly clock: TestClock;
  readonly recorder: Recorder;
  readonly knowledge: Knowledge;
  readonly deadlineMs: number;
  readonly http: PlainHttp | undefined;
}

/** A sequential client: it sends its next request after the previous one has ended. */
export class Session {
  readonly process: number;
  readonly client: Client;
  readonly clock: TestClock;
  readonly recorder: Recorder;
  readonly knowledge: Knowledge;
  readonly http: PlainHttp | undefined;
  /** The options that every call gets. */
  readonly call: { readonly deadlineMs: number };

  constructor(
    process: number,
    client: Client,
    { clock, recorder, knowledge, deadlineMs, http }: SessionContext,
  ) {
    this.http = http;
    this.process = process;
    this.client = client;
    this.clock = clock;
    this.recorder = recorder;
    this.knowledge = knowledge;
    this.call = { deadlineMs };
  }

  keyspace(name: KeyspaceName): Keyspace<Value> {
    return this.client.keyspace<Value>(name);
  }

  /** Adds a request that ends now to the history. */
  record(operation: string, startMs: number, observation: Observation): void {
    this.recorder.add({
      ...observation,
      process: this.process,
      operation,
      startMs,
      endMs: this.clock.nowMs(),
    });
  }

  /**
   * Returns the result of a call, or its error if a fault can cause that error or if it is one of the `expected` ones.
   *
   * @throws Violation for every other error
   */
  async attempt<T>(work: Promise<T>, ...expected: readonly string[]): Promise<T | HoldfastError> {
    try {
      return await work;
    } catch (error) {
      return this.explain(error, ...expected);
    }
  }

  /** The error, under the conditions of {@link attempt}. */
  explain(error: unknown, ...expected: readonly string[]): HoldfastError {
    if (!(error instanceof HoldfastError)) throw error;
    const { code, retryable, outcome } = error;
    // A batch cancels an operation when an earlier one on the same key got no response.
    const isTransient =
      !NEVER_TRANSIENT.includes(code) && (retryable || outcome === 'unknown' || code === 'HF_CANCELLED');
    if (!isTransient && !expected.includes(code)) {
      // The stack of the error ends in the client's event loop. That of the violation names the request.
      const violation = new Violation('unexpected-error', `${error.message}, at ${this.clock.nowMs()} ms`);
      violation.message = violation.stack ?? violation.message;
      throw violation;
    }
    this.recorder.coverage.hit(`error: ${code}`);
    return error;
  }
}

export function toRow({ value, contentType, revision, expiresAtMs }: StoredItem<Value>): Row {
  return { value, contentType, revision, expires: expiresAtMs !== undefined };
}
