import { asError, EMPTY_BYTES, equalBytes, utf8 } from '@holdfast/io';
import type { Lookup } from '@holdfast/lsm';
import { type TransactionMessage, revisionOfWallMs } from '@holdfast/wire';
import { ConditionKind } from '../../log/commands/command.ts';
import { readExpiry } from '../../base/stored-value.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { proposeExpiry } from '../expiry-sweep.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { type RangeAnswer, refusal, type Reply } from '../transactions/range-rpc.ts';
import type { RangeLocator } from '../transactions/range-locator.ts';
import { decodeKeyspaceId, decodeUserKey } from '../../base/tree-keys.ts';
import { readOwner } from '../../range/state/unique/claim.ts';
import { decodeOwnedClaims, encodeOwnedClaims, type OwnedClaim } from './claim-messages.ts';

const NOTHING: RangeAnswer = { refusal: undefined, revision: 0, resolution: 0, content: EMPTY_BYTES };
/** `resolution` of a response: the row has the value. */
const HOLDS = 1;
/** Most times that an expired row is removed for one request. */
const JUDGED_MAX = 3;

/** Serves requests for claims and their rows, for the ranges that this node leads. */
export class UniqueCalls {
  readonly #context: Pick<NodeContext, 'tree' | 'time' | 'hybridClock'>;
  readonly #ranges: Pick<Ranges, 'wake'>;
  readonly #locator: RangeLocator;

  constructor(
    context: Pick<NodeContext, 'tree' | 'time' | 'hybridClock'>,
    ranges: Pick<Ranges, 'wake'>,
    locator: RangeLocator,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#locator = locator;
  }

  /**
   * Whether a row has the value of a claim, as a strong read. If not, the response has a revision at which it does not: the next
   * row gets the value above it, so that no revision shows both. Does not wait for other transactions: they could wait for
   * the one that asks.
   */
  holds({ key, content, transaction }: TransactionMessage, reply: Reply): void {
    const replica = this.#findLeader(key);
    if (replica === undefined) return reply(refusal('HF_NOT_LEADER'));
    const [row, claim, id] = [key.slice(), content.slice(), transaction.slice()];
    replica.read({
      minIndex: 0,
      readable: () => {
        this.#judge(replica, row, claim, id).then(reply, () => reply(refusal('HF_UNAVAILABLE')));
      },
      failed: () => reply(refusal('HF_NOT_LEADER')),
    });
    this.#ranges.wake(replica);
  }

  async #judge(
    replica: Replica,
    row: Uint8Array,
    claim: Uint8Array,
    id: Uint8Array,
    hasTurn = false,
  ): Promise<RangeAnswer> {
    for (let tries = 0; tries < JUDGED_MAX; tries++) {
      // A split can have moved the row meanwhile.
      if (this.#findLeader(row) !== replica) return refusal('HF_NOT_LEADER');
      const writer = replica.locks.held.findWriter(row);
      if (writer !== undefined && !equalBytes(writer.id, id)) return refusal('HF_CONFLICT');
      const { unique, descriptor, applied, timeMs } = replica;
      // Of the same moment as the locks.
      const rows = this.#context.tree.snapshot();
      try {
        const found = await rows.get(row);
        // One write can ask about hundreds of claims at once. They start again after their pause, so that they keep no row in memory.
        if (!hasTurn && unique?.pacing.isOver === true)
          return unique.pacing.wait().then(() => this.#judge(replica, row, claim, id, true));
        // Every response names the index, because the range that asks can be in another keyspace.
        const named = { ...NOTHING, content: utf8(unique?.resolveName({ key: claim, row }) ?? '') };
        const isFreed = { ...named, revision: applied.revision };
        if (found === undefined || descriptor.closed.has(decodeKeyspaceId(row))) return isFreed;
        const dueMs = readExpiry(found.value);
        if (dueMs !== 0 && dueMs <= timeMs) {
          return { ...named, revision: Math.max(applied.revision, revisionOfWallMs(dueMs)) };
        }
        if (dueMs === 0 || dueMs > this.#context.time.nowMs()) {
          if (unique?.holds({ key: claim, row }, found.value) !== true) return isFreed;
          return { ...named, resolution: HOLDS };
        }
        await this.#expire(replica, row, found);
      } finally {
        rows.release();
      }
    }
    return refusal('HF_CONFLICT');
  }

  /** An expired row frees its value at once, but only with an entry in the log: see `ReadExecutor.hide`. */
  #expire(replica: Replica, row: Uint8Array, { value, revision }: Lookup): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter: WriteWaiter = {
        applied: () => resolve(),
        settled: () => resolve(),
        failed: (_, failure) => reject(asError(failure)),
      };
      proposeExpiry(this.#ranges, replica, this, { key: row, dueMs: readExpiry(value), revision }, waiter);
    });
  }

  /** The owners of claims, and their revisions. */
  owners({ key, content }: TransactionMessage, reply: Reply): void {
    const replica = this.#findLeader(key);
    if (replica === undefined) return reply(refusal('HF_NOT_LEADER'));
    this.#answerOwners(replica, decodeOwnedClaims(content.slice()), reply);
  }

  /** A claim is written some time after its row, which can have left the value by then. So locked claims are awaited. */
  #answerOwners(replica: Replica, requested: readonly OwnedClaim[], reply: Reply, first = 0): void {
    const isCurrent = replica.applied.term === replica.raft.term;
    if (!isCurrent || requested.some(({ key }) => this.#findLeader(key) !== replica))
      return reply(refusal('HF_NOT_LEADER'));
    for (let i = first; i < requested.length; i++) {
      const writer = replica.locks.held.findWriter(requested[i].key);
      if (writer !== undefined)
        return replica.locks.wait(writer, () => this.#answerOwners(replica, requested, reply, i + 1));
    }
    this.#owners(requested).then(
      (owned) => reply({ ...NOTHING, content: encodeOwnedClaims(owned) }),
      () => reply(refusal('HF_UNAVAILABLE')),
    );
  }

  /** @param requested the rows that may have them */
  async #owners(requested: readonly OwnedClaim[]): Promise<readonly OwnedClaim[]> {
    const found = await this.#context.tree.multiGet(requested.map(({ key }) => key));
    return requested.flatMap(({ key, owner }, i) => {
      const claim = found[i];
      const isOwned =
        claim !== undefined && equalBytes(readOwner(claim.value, decodeKeyspaceId(owner)), owner);
      return isOwned ? [{ key, owner, revision: claim.revision }] : [];
    });
  }

  /** Deletes claims that still have the given revisions. @param revision at which their rows had other values */
  release({ key, revision, content }: TransactionMessage, reply: Reply): void {
    const replica = this.#findLeader(key);
    if (replica === undefined) return reply(refusal('HF_NOT_LEADER'));
    this.#context.hybridClock.observe(revision);
    const claims = decodeOwnedClaims(content);
    let left = claims.length;
    let answer = NOTHING;
    const ended = (failed?: RangeAnswer): void => {
      answer = failed ?? answer;
      if (--left === 0) reply(answer);
    };
    const waiter: WriteWaiter = {
      applied: () => ended(),
      // A claim that has changed belongs to another row. One that is locked or has moved can still be void.
      settled: (_, { verdict }) =>
        ended(verdict === 'locked' || verdict === 'moved' ? refusal('HF_CONFLICT') : undefined),
      failed: () => ended(refusal('HF_UNAVAILABLE')),
    };
    for (const [op, claim] of claims.entries()) {
      const command = replica.mutation(waiter, op);
      command.delete(
        decodeKeyspaceId(claim.key),
        decodeUserKey(claim.key),
        ConditionKind.revisionEquals,
        claim.revision,
      );
    }
    this.#ranges.wake(replica);
  }

  #findLeader(key: Uint8Array): Replica | undefined {
    const replica = this.#locator.locate(key)?.replica;
    return replica?.isLeader === true ? replica : undefined;
  }
}
