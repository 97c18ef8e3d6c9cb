import type { RangeId } from '@holdfast/io';
import { EMPTY_TRANSACTION_MESSAGE, TransactionMessageKind } from '@holdfast/wire';
import { MutationKind } from '../../log/commands/command.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { RangeAnswer, RangeRpc, RangeRequest } from '../transactions/range-rpc.ts';
import type { RangeLocator } from '../transactions/range-locator.ts';
import { decodeOwnedClaims, encodeOwnedClaims, type OwnedClaim } from './claim-messages.ts';
import { encodeReleased, type ReleasedValue } from '../../range/state/unique/released-values.ts';

/** Most values whose claims one step removes. */
const STEP_VALUES_MAX = 200;
/** Deadline of each request to another range, in milliseconds. */
const CALL_MS = 1000;
/** Ticks before a range tries again after a failure. */
const RETRY_TICKS = 20;

/**
 * Removes the claims of values that rows have left. Nothing waits for this: until then, the next row with such a value takes
 * the claim over.
 *
 * The revision of a claim is read before its row. If the row has another value then, the claim is void as long as it has
 * that revision.
 */
export class ClaimReleases {
  readonly #context: Pick<NodeContext, 'tree' | 'settings'>;
  readonly #ranges: Pick<Ranges, 'due' | 'wake'>;
  readonly #locator: RangeLocator;
  readonly #calls: () => RangeRpc;
  /** Ranges with a step in progress, and the ticks until the next one after a failure. */
  readonly #busy = new Map<RangeId, number>();

  constructor(
    context: Pick<NodeContext, 'tree' | 'settings'>,
    ranges: Pick<Ranges, 'due' | 'wake'>,
    locator: RangeLocator,
    calls: () => RangeRpc,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#locator = locator;
    this.#calls = calls;
  }

  tick(): void {
    for (const [range, ticks] of this.#busy) {
      if (ticks === 1) this.#busy.delete(range);
      else if (ticks > 1) this.#busy.set(range, ticks - 1);
    }
    for (const replica of this.#ranges.due) {
      const { releasedValues, descriptor } = replica;
      if (!releasedValues.mayExist || !replica.isLeader || this.#busy.has(replica.id)) continue;
      if (descriptor.restoring !== undefined || this.#context.tree.writable() !== undefined) continue;
      this.#busy.set(replica.id, 0);
      this.#step(replica).then(
        () => this.#busy.delete(replica.id),
        () => this.#busy.set(replica.id, RETRY_TICKS),
      );
    }
  }

  async #step(replica: Replica): Promise<void> {
    const { releasedValues } = replica;
    // Later writes set it again.
    releasedValues.mayExist = false;
    try {
      const left = await releasedValues.read(this.#context.tree, STEP_VALUES_MAX);
      if (left.length === 0) return;
      const groups = Map.groupBy(left, ({ key }) => this.#locator.locate(key)?.id);
      for (const group of groups.values()) await this.#release(group);
      await this.#forget(replica, left);
      releasedValues.mayExist = true;
    } catch (error) {
      releasedValues.mayExist = true;
      throw error;
    }
  }

  /** @param left values whose claims are in one range */
  async #release(left: readonly ReleasedValue[]): Promise<void> {
    const asked = left.map(({ key, row }) => ({ key, owner: row, revision: 0 }));
    const { refusal, content } = await this.#call(TransactionMessageKind.owners, asked);
    if (refusal !== undefined) throw new Error(refusal);
    const owned = decodeOwnedClaims(content);
    const freedAt = await Promise.all(owned.map((claim) => this.#freedAt(claim)));
    const freed = owned.filter((_, i) => freedAt[i] !== undefined);
    if (freed.length === 0) return;
    const revision = freedAt.reduce<number>((most, at = 0) => Math.max(most, at), 0);
    const released = await this.#call(TransactionMessageKind.release, freed, revision);
    if (released.refusal !== undefined) throw new Error(released.refusal);
  }

  /** A revision at which the row does not have the value; undefined: it has it again. */
  async #freedAt({ key, owner }: OwnedClaim): Promise<number | undefined> {
    const { refusal, revision, resolution } = await this.#send({
      ...EMPTY_TRANSACTION_MESSAGE,
      kind: TransactionMessageKind.holds,
      key: owner,
      lastKey: owner,
      deadlineMs: CALL_MS,
      content: key,
    });
    if (refusal !== undefined) throw new Error(refusal);
    return resolution === 0 ? revision : undefined;
  }

  #forget(replica: Replica, left: readonly ReleasedValue[]): Promise<void> {
    const revision = left.reduce((most, value) => Math.max(most, value.revision), 0);
    return new Promise((resolve, reject) => {
      const waiter: WriteWaiter = {
        applied: () => resolve(),
        settled: () => resolve(),
        failed: (_, failure) => reject(new Error(failure)),
      };
      // The tree has to have all earlier records.
      replica.mutation(waiter, 0, 1, true).note(MutationKind.released, encodeReleased(left), revision);
      this.#ranges.wake(replica);
    });
  }

  #call(kind: RangeRequest['kind'], claims: readonly OwnedClaim[], revision = 0): Promise<RangeAnswer> {
    const [{ key }] = claims;
    const lastKey = claims[claims.length - 1].key;
    const content = encodeOwnedClaims(claims);
    const message = { kind, key, lastKey, revision, deadlineMs: CALL_MS, content };
    return this.#send({ ...EMPTY_TRANSACTION_MESSAGE, ...message });
  }

  #send(request: RangeRequest): Promise<RangeAnswer> {
    return new Promise((resolve) => {
      // A response is valid only while it is delivered.
      this.#calls().call(request, (answer) => resolve({ ...answer, content: answer.content.slice() }));
    });
  }
}
