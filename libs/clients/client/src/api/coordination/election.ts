import type { LockState } from '@holdfast/coordination';
import type { CallOptions } from '@holdfast/transport';
import { ELECTION } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import type { Codec } from '../codec.ts';
import { defineDecoded, toJsonText } from './json-text.ts';
import { acquire, type HoldOptions, type Lock } from './lock.ts';
import { POLL_MS, type Session } from './session.ts';

export interface Leader<T> {
  /** The fencing token of its leadership. */
  readonly token: number;
  /** What it has campaigned with. */
  readonly value: T;
}

/**
 * A leader election. Candidates become leader in the order of their campaigns.
 *
 * ```ts
 * await using leadership = await db.election<string>('scheduler').campaign(hostname);
 * await schedule({ signal: leadership.signal });
 * ```
 */
export class Election<T> {
  static {
    checkMethods(this.prototype, ELECTION);
  }

  readonly #session: Session;
  readonly #name: { readonly keyspace: string; readonly name: string; readonly isElection: true };
  readonly #codec: Codec<T>;

  /** @internal */
  constructor(session: Session, keyspace: string, name: string, codec: Codec<T>) {
    this.#session = session;
    this.#name = { keyspace, name, isElection: true };
    this.#codec = codec;
  }

  /**
   * Waits until this candidate leads, like `Client.lock`. Releasing the result resigns.
   *
   * @param value At most 4 KiB of JSON, such as the address of the candidate.
   */
  async campaign(value: T, options: HoldOptions = {}): Promise<Lock> {
    return acquire(this.#session, { ...this.#name, value: toJsonText(this.#codec, value) }, options);
  }

  /** The current leader, by a linearizable read; undefined if there is none. */
  async leader(options: CallOptions = {}): Promise<Leader<T> | undefined> {
    return this.#toLeader(await this.#session.coordination.inspectLock(this.#name, options));
  }

  /**
   * Yields the current leader, and then each later one, until the loop ends or the signal is aborted. Undefined means that there is
   * none. Leaders that come and go while the loop is busy are skipped. Transient failures are retried.
   */
  async *observe(
    options: Pick<CallOptions, 'signal'> = {},
  ): AsyncGenerator<Leader<T> | undefined, void, undefined> {
    const session = this.#session;
    const controller = session.createController(options.signal);
    const { signal } = controller;
    let known: number | undefined;
    try {
      for (let failures = 0; ;) {
        const state = await session.coordination
          .inspectLock({ ...this.#name, known, waitMs: known === undefined ? 0 : POLL_MS }, { signal })
          .catch((error: unknown) => session.backOff(error, failures++, signal));
        if (state === undefined) continue;
        failures = 0;
        const leader = this.#toLeader(state);
        if ((leader?.token ?? 0) === known) continue;
        known = leader?.token ?? 0;
        yield leader;
      }
    } catch (error) {
      if (options.signal?.aborted !== true) throw error;
    } finally {
      controller.abort(undefined);
    }
  }

  #toLeader({ holders }: LockState): Leader<T> | undefined {
    if (holders.length === 0) return undefined;
    const leader = { token: holders[0].token };
    defineDecoded(leader, 'value', this.#codec, holders[0].value ?? 'null');
    return leader as Leader<T>;
  }
}
