import { assert, BytesMap, type Clock, decodeUtf8, equalBytes, keyText, type RangeId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { EMPTY_TRANSACTION_MESSAGE, type ErrorCode, TransactionMessageKind } from '@holdfast/wire';
import type { Replica } from '../../range/replica.ts';
import { NO_KEYS } from '../../range/state/transactions/used-keys.ts';
import type { RangeAnswer, RangeRpc, RangeRequest } from '../transactions/range-rpc.ts';
import type { RangeLocator } from '../transactions/range-locator.ts';
import type { HybridClock } from '../../base/time/hybrid-clock.ts';
import { decodeKeyspaceId } from '../../base/tree-keys.ts';
import {
  type Claim,
  type ClaimChanges,
  type GrantedClaim,
  UNCLAIMABLE,
} from '../../range/state/unique/claim.ts';
import {
  decodeOwnedClaims,
  decodeWantedClaims,
  encodeWantedClaims,
  type OwnedClaim,
  SMALL_CLAIMS_MAX,
  type WantedClaim,
} from './claim-messages.ts';
import { lookUpClaims } from './claimed-values.ts';

/** Most claims of one transaction. A claim is a new value in a unique or global index. */
export const CLAIMS_MAX = 21_000;
/**
 * Their keys and the keys of their rows together, in bytes.
 *
 * The entry that locks them has each up to three times.
 */
export const CLAIM_BYTES_MAX = 4 * 1024 * 1024;
/** Most times that a claim is found void, and has another owner afterwards. */
const OWNERS_MAX = 8;

/** A value that another row has. */
export interface UniqueConflict {
  /** Name of the index. */
  readonly index: string;
  /** Tree key of the row that needs the value. */
  readonly row: Uint8Array;
  /** Tree key of the row that has it. */
  readonly owner: Uint8Array;
}

export type ClaimResult =
  | { readonly kind: 'granted'; readonly claims: readonly GrantedClaim[] }
  | { readonly kind: 'taken'; readonly conflicts: readonly UniqueConflict[] }
  /** Another attempt can succeed, unless the code excludes that. */
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly detail?: string };

/** What prevents a range from granting all claims of a request. */
type Obstacle =
  /** Other rows have these claims. */
  | { readonly owned: readonly OwnedClaim[] }
  /** The indexes of these claims are being dropped, which the range of their rows may not have applied yet. */
  | { readonly closed: readonly Claim[] };

export interface ClaimHost {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly tree: Pick<Tree, 'multiGet'>;
  readonly hybridClock: Pick<HybridClock, 'observe'>;
  readonly locator: RangeLocator;
  readonly calls: () => RangeRpc;
}

/**
 * Gets the claims of one attempt of a transaction. Claims in other ranges are locked there. Those in the deciding range need
 * no lock, because its entry writes them.
 *
 * A claim of another row is void if that row has another value now. As a row only gets a value together with its claim,
 * a void one stays void until it is written again, so its revision proves that it still is.
 */
export class ClaimLocks {
  readonly #host: ClaimHost;
  readonly #replica: Replica;
  readonly #id: Uint8Array;
  readonly #anchor: Uint8Array;
  readonly #endsAtMs: number;
  /** Claims that other ranges were asked to lock, by range. */
  readonly #requested = new Map<RangeId, readonly Claim[]>();

  /**
   * @param replica leads the range that decides
   * @param id of the attempt
   * @param anchor see `PreparedPart`
   */
  constructor(host: ClaimHost, replica: Replica, id: Uint8Array, anchor: Uint8Array, endsAtMs: number) {
    this.#host = host;
    this.#replica = replica;
    this.#id = id;
    this.#anchor = anchor;
    this.#endsAtMs = endsAtMs;
  }

  /**
   * @param isFirst the transaction has no other locks. Only then may it wait for the claims of one range: others that
   * wait for its locks could have them
   */
  async lock({ claimed, left }: ClaimChanges, isFirst: boolean): Promise<ClaimResult> {
    if (claimed.some(({ key }) => key.length === UNCLAIMABLE.length))
      return { kind: 'failed', code: 'HF_VALUE_NOT_INDEXABLE' };
    const bytes = claimed.reduce((sum, { key, row }) => sum + key.length + row.length, 0);
    if (claimed.length > CLAIMS_MAX || bytes > CLAIM_BYTES_MAX) {
      const detail =
        claimed.length > CLAIMS_MAX
          ? `it adds ${claimed.length} values to unique and global indexes, and the limit is ${CLAIMS_MAX}`
          : `its new values in unique and global indexes have ${bytes} bytes with their keys, and the limit is ${CLAIM_BYTES_MAX}`;
      return { kind: 'failed', code: 'HF_BATCH_TOO_LARGE', detail };
    }
    const twice = claimedTwice(claimed);
    if (twice.length > 0) return this.#refuseTwice(twice.slice(0, SMALL_CLAIMS_MAX));
    const giving = new BytesMap<Uint8Array>();
    for (const { key, row } of left) giving.set(key, row);
    const groups = new Map<RangeId, WantedClaim[]>();
    for (const claim of claimed) {
      const range = this.#host.locator.locate(claim.key)?.id;
      if (range === undefined) return { kind: 'failed', code: 'HF_WRONG_RANGE' };
      const group = groups.get(range) ?? [];
      groups.set(range, group);
      group.push({ key: claim.key, row: claim.row, from: giving.get(claim.key), replaces: 0 });
    }
    const waits = isFirst && groups.size === 1;
    const results = await Promise.all([...groups].map(([range, group]) => this.#lockIn(range, group, waits)));
    const conflicts = results.flatMap((result) => (result.kind === 'taken' ? result.conflicts : []));
    if (conflicts.length > 0) return { kind: 'taken', conflicts };
    return (
      results.find(({ kind }) => kind === 'failed') ?? {
        kind: 'granted',
        claims: results.flatMap((result) => (result.kind === 'granted' ? result.claims : [])),
      }
    );
  }

  /** Drops all locks: the transaction was not applied. */
  release(): void {
    for (const claims of this.#requested.values()) {
      void this.#call({
        kind: TransactionMessageKind.resolve,
        key: claims[0].key,
        lastKey: claims[claims.length - 1].key,
        deadlineMs: 1000,
      });
    }
    this.#requested.clear();
  }

  async #lockIn(range: RangeId, group: readonly WantedClaim[], waits: boolean): Promise<ClaimResult> {
    let wanted = group;
    const voided: GrantedClaim[] = [];
    for (let tries = 0; tries < OWNERS_MAX; tries++) {
      const result = await (range === this.#replica.id
        ? this.#lookUpLocally(wanted)
        : this.#lockThere(range, wanted, waits));
      if ('kind' in result) {
        return result.kind === 'granted' ? { ...result, claims: [...result.claims, ...voided] } : result;
      }
      if ('closed' in result) {
        // The claims of all other indexes are still needed.
        const closed = new Set(result.closed.map(({ key }) => keyText(key)));
        voided.push(...granted(result.closed, () => 'void').claims);
        wanted = wanted.filter(({ key }) => !closed.has(keyText(key)));
        if (wanted.length === 0) return { kind: 'granted', claims: voided };
        continue;
      }
      const refusal = await this.#findConflicts(wanted, result.owned);
      if (refusal !== undefined) return refusal;
      const replaced = new Map(result.owned.map(({ key, revision }) => [keyText(key), revision]));
      wanted = wanted.map((claim) => ({
        ...claim,
        replaces: replaced.get(keyText(claim.key)) ?? claim.replaces,
      }));
    }
    return { kind: 'failed', code: 'HF_CONFLICT' };
  }

  /** Asks the ranges of the owners, for many claims at once, until it has found a conflict. Undefined: all claims are void. */
  async #findConflicts(
    wanted: readonly WantedClaim[],
    owned: readonly OwnedClaim[],
  ): Promise<ClaimResult | undefined> {
    const rows = new BytesMap<Uint8Array>();
    for (const { key, row } of wanted) rows.set(key, row);
    for (let from = 0; from < owned.length; from += SMALL_CLAIMS_MAX) {
      const asked = owned.slice(from, from + SMALL_CLAIMS_MAX);
      const holders = await Promise.all(asked.map((claim) => this.#findHolder(claim)));
      const conflicts: UniqueConflict[] = [];
      for (const [i, holder] of holders.entries()) {
        if (typeof holder === 'object') return holder;
        const row = rows.get(asked[i].key);
        assert(row !== undefined, 'only wanted claims have owners');
        if (holder !== undefined) conflicts.push({ index: holder, row, owner: asked[i].owner });
      }
      if (conflicts.length > 0) return { kind: 'taken', conflicts };
    }
    return undefined;
  }

  async #lookUpLocally(wanted: readonly WantedClaim[]): Promise<ClaimResult | Obstacle> {
    const { locks, descriptor } = this.#replica;
    const closed = wanted.filter(({ key }) => descriptor.closed.has(decodeKeyspaceId(key)));
    if (closed.length > 0) return { closed };
    const writes = wanted.map(({ key }) => key);
    if (locks.findBlocker({ ...NO_KEYS, writes }) !== undefined) {
      return { kind: 'failed', code: 'HF_CONFLICT' };
    }
    const { revisions, owned } = await lookUpClaims(this.#host.tree, wanted);
    return owned.length > 0 ? { owned } : granted(wanted, (i) => revisions[i]);
  }

  async #lockThere(
    range: RangeId,
    wanted: readonly WantedClaim[],
    waits: boolean,
  ): Promise<ClaimResult | Obstacle> {
    this.#requested.set(range, wanted);
    const { refusal, revision, content } = await this.#call({
      kind: TransactionMessageKind.claim,
      key: wanted[0].key,
      lastKey: wanted[wanted.length - 1].key,
      anchor: this.#anchor,
      waits,
      content: encodeWantedClaims(wanted),
    });
    // The revision of the transaction is above every offer.
    this.#host.hybridClock.observe(revision);
    if (refusal === undefined) return granted(wanted, () => 'locked');
    if (refusal === 'HF_NOT_UNIQUE') return { owned: decodeOwnedClaims(content) };
    // A keyspace that was closed while the request was in the log is named by the next response.
    if (refusal === 'HF_KEYSPACE_NOT_FOUND') return { closed: decodeWantedClaims(content) };
    return { kind: 'failed', code: refusal };
  }

  /** The name of the index by which the owner of a claim has its value; undefined: the claim is void. */
  async #findHolder({
    key,
    owner,
  }: OwnedClaim): Promise<string | undefined | (ClaimResult & { kind: 'failed' })> {
    const { refusal, revision, resolution, content } = await this.#call({
      kind: TransactionMessageKind.holds,
      key: owner,
      lastKey: owner,
      content: key,
    });
    if (refusal !== undefined) return { kind: 'failed', code: refusal };
    // No revision shows both rows with the value.
    this.#host.hybridClock.observe(revision);
    return resolution === 0 ? undefined : (decodeUtf8(content) ?? '');
  }

  /** The range that decides knows only the indexes of its own keyspaces. The range of the row knows the name otherwise. */
  async #refuseTwice(twice: readonly RivalClaim[]): Promise<ClaimResult> {
    const conflicts = twice.map(({ key, row, owner }) => ({
      index: this.#replica.unique?.resolveName({ key, row }) ?? '',
      row,
      owner,
    }));
    // The error of a transaction names its first conflict only.
    const [first, ...others] = conflicts;
    if (first.index !== '') return { kind: 'taken', conflicts };
    const [{ key, owner }] = twice;
    const { refusal, content } = await this.#call({
      kind: TransactionMessageKind.holds,
      key: owner,
      lastKey: owner,
      content: key,
    });
    if (refusal !== undefined) return { kind: 'failed', code: refusal };
    return { kind: 'taken', conflicts: [{ ...first, index: decodeUtf8(content) ?? '' }, ...others] };
  }

  #call(
    request: Partial<RangeRequest> & Pick<RangeRequest, 'kind' | 'key' | 'lastKey'>,
  ): Promise<RangeAnswer> {
    const deadlineMs = Math.max(1, Math.ceil(this.#endsAtMs - this.#host.clock.monotonicMs()));
    return new Promise((resolve) => {
      const message = { ...EMPTY_TRANSACTION_MESSAGE, transaction: this.#id, deadlineMs, ...request };
      // A response is valid only while it is delivered.
      this.#host.calls().call(message, (answer) => resolve({ ...answer, content: answer.content.slice() }));
    });
  }
}

function granted(
  wanted: readonly Claim[],
  how: (claim: number) => GrantedClaim['granted'],
): ClaimResult & { readonly kind: 'granted' } {
  return { kind: 'granted', claims: wanted.map(({ key, row }, i) => ({ key, row, granted: how(i) })) };
}

/** A claim that an earlier row of the same transaction needs too. */
interface RivalClaim extends Claim {
  /** Tree key of that row. */
  readonly owner: Uint8Array;
}

function claimedTwice(claimed: readonly Claim[]): readonly RivalClaim[] {
  const rows = new BytesMap<Uint8Array>();
  return claimed.flatMap(({ key, row }) => {
    const owner = rows.get(key) ?? row;
    rows.set(key, owner);
    return equalBytes(owner, row) ? [] : [{ key, row, owner }];
  });
}
