import { compareBytes, copyBytes } from '@holdfast/io';
import type { OpResult, ReplicaRole } from '@holdfast/client';
import { Consistency, type ErrorCode, HoldfastError, OpKind } from '@holdfast/wire';
import type { RequestContext } from '../../core/exchange/request-context.ts';
import { weakerConsistency } from '../../core/request-options.ts';
import type { ListRequest } from './range-request.ts';
import type { Position } from './cursor.ts';
import type { GrantedKeys } from '../../core/caller/granted-keys.ts';

/** The errors of a page for which there was not enough time. */
const TIME_IS_OVER: ReadonlySet<ErrorCode> = new Set(['HF_DEADLINE_EXCEEDED', 'HF_TIMEOUT', 'HF_NO_QUORUM']);

/** The limits of one page. */
export interface PageLimits {
  readonly rows: number;
  readonly bytes: number;
  /** The deadline, on the scale of `performance.now()`. */
  readonly endsAtMs: number;
}

/**
 * Reads a part of a keyspace page by page, in the order of the keys' bytes. If the cluster returns the revision of the
 * first page, all pages show the state at that revision.
 */
export class Listing {
  readonly #granted: GrantedKeys;
  readonly #request: ListRequest;
  readonly #exchange: RequestContext;
  #position: Position | undefined;
  #complete: boolean;
  /** The weakest level at which a page was served, and the greatest staleness. */
  #servedLevel: Consistency = Consistency.strong;
  #stalenessMs = 0;
  #role: ReplicaRole = 'leader';
  #pages = 0;

  /** @param keyspaceId the id that the keyspace must have; 0 = any */
  constructor(granted: GrantedKeys, request: ListRequest, keyspaceId: number, exchange: RequestContext) {
    const { start, end, reverse, level, position } = request;
    this.#granted = granted;
    this.#request = request;
    this.#exchange = exchange;
    this.#position = position ?? { revision: level.revision, keyspaceId, key: reverse ? end : start };
    this.#complete = end.length > 0 && compareBytes(start, end) >= 0;
  }

  /** Whether the listing has ended. */
  get complete(): boolean {
    return this.#complete;
  }

  /** The revision of all pages; 0 = unknown. */
  get revision(): number {
    return this.#position?.revision ?? 0;
  }

  get servedLevel(): Consistency {
    return this.#servedLevel;
  }

  get stalenessMs(): number {
    return this.#stalenessMs;
  }

  /** `follower` if any page came from a follower. */
  get role(): ReplicaRole {
    return this.#role;
  }

  /** Where the rest of this listing begins; undefined when it is complete. */
  get position(): Position | undefined {
    return this.#complete ? undefined : this.#position;
  }

  /** Gives a listing whose bounds contain no key a revision, like any other. */
  async pinIfEmpty(deadlineMs: number): Promise<void> {
    const { start, isSnapshot, level } = this.#request;
    if (!this.#complete || !isSnapshot || this.revision !== 0) return;
    const revision = await this.#granted.findRevision(start, level, deadlineMs);
    this.#position = { revision, keyspaceId: 0, key: start };
  }

  /**
   * Like {@link next}, but returns undefined when the deadline passes after the first page: the rows so far are a valid
   * response, and {@link position} is after them.
   */
  async nextInTime(limits: PageLimits): Promise<OpResult | undefined> {
    try {
      return await this.next(limits);
    } catch (error) {
      if (this.#pages > 0 && error instanceof HoldfastError && TIME_IS_OVER.has(error.code)) return undefined;
      throw error;
    }
  }

  /**
   * The next page, which can be empty although more pages follow. Must not be called when the listing is complete.
   *
   * @throws HoldfastError also when the exchange has ended.
   */
  async next({ rows, bytes, endsAtMs }: PageLimits): Promise<OpResult> {
    const { start, end, reverse, keysOnly, countOnly, isSnapshot, level } = this.#request;
    const { revision, keyspaceId, key } = this.#position ?? { revision: 0, keyspaceId: 0, key: start };
    this.#exchange.throwIfEnded();
    // Each page costs the nodes something, even without rows.
    if (this.#pages > 0) this.#exchange.spendOperations(1);
    const leftMs = Math.floor(endsAtMs - performance.now());
    if (leftMs < 1) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
    const page = await this.#granted.execute({
      kind: OpKind.scan,
      keyspaceId,
      key: reverse ? start : key,
      endKey: reverse ? key : end,
      reverse,
      keysOnly,
      countOnly,
      pinned: revision === 0 && isSnapshot,
      limit: rows,
      limitBytes: bytes,
      consistency: level.consistency,
      maxStalenessMs: level.maxStalenessMs,
      // The minimum was applied when the revision was chosen.
      minRevision: revision === 0 ? level.minRevision : Math.min(level.minRevision, revision),
      revision,
      deadlineMs: leftMs,
    });
    this.#pages++;
    this.#exchange.spendReads(page.reads ?? 0);
    const { resumeKey } = page;
    this.#complete = resumeKey === undefined;
    this.#position = {
      revision: revision === 0 ? page.revision : revision,
      keyspaceId: page.keyspaceId ?? keyspaceId,
      key: resumeKey === undefined ? key : copyBytes(resumeKey),
    };
    this.#servedLevel = weakerConsistency(page.servedLevel, this.#servedLevel);
    this.#stalenessMs = Math.max(this.#stalenessMs, page.stalenessMs);
    if (page.role === 'follower') this.#role = 'follower';
    return page;
  }
}
