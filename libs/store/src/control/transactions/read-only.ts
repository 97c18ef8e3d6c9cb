import { EMPTY_BYTES, type RangeId } from '@holdfast/io';
import {
  EMPTY_TRANSACTION_MESSAGE,
  encodeTransaction,
  type ErrorCode,
  OpKind,
  allSteps,
  type Transaction,
  TransactionMessageKind,
} from '@holdfast/wire';
import type { HybridClock } from '../../base/time/hybrid-clock.ts';
import { FieldReader } from '../../range/state/transactions/fields.ts';
import type { TransactionPart } from './partition.ts';
import type { RangeAnswer, RangeRpc, RangeRequest } from './range-rpc.ts';
import type { RangeLocator } from './range-locator.ts';
import { decodeVote, type Vote } from '../../range/state/transactions/votes.ts';

/** Whether neither list of steps writes. */
export function isReadOnly(transaction: Transaction): boolean {
  return allSteps(transaction).every(({ kind }) => kind === OpKind.get);
}

export interface ReadOnlyHost {
  readonly hybridClock: Pick<HybridClock, 'now' | 'observe'>;
  readonly locator: RangeLocator;
  readonly calls: RangeRpc;
}

/** The votes of all parts at one revision. */
export interface Snapshot {
  readonly revision: number;
  readonly votes: readonly Vote[];
}

/**
 * One attempt to read all parts of a transaction at one revision, without locks and without log entries.
 *
 * 1. The leader of each part is *fenced*: it stamps no further write at or below the revision. So are the ranges that decide
 *    transactions with locks on the keys. When all have responded, every write that the snapshot shows has its revision.
 * 2. Each leader then reads its part at the revision. It refuses if a later write of its keys may already have been complete
 *    when this second request arrived.
 *
 * So at the moment between the two rounds, the snapshot shows every complete write and no write that begins later. That makes it
 * strictly serializable whatever the clocks of the nodes are. One revision alone would not: a node whose clock is behind can
 * stamp a later write below an earlier one. A few attempts suffice even for busy keys, because a write that is stamped after the
 * fence needs a round of consensus to complete, and the second request needs no disk.
 *
 * @returns the first refusal otherwise; `HF_CONFLICT`: the revision was overtaken, and the clock of this node is now past it
 */
export async function readSnapshot(
  { hybridClock, locator, calls }: ReadOnlyHost,
  parts: readonly TransactionPart[],
  deadlineMs: number,
): Promise<Snapshot | ErrorCode> {
  const revision = hybridClock.now();
  const ask = (request: Partial<RangeRequest> & Pick<RangeRequest, 'kind' | 'key'>): Promise<RangeAnswer> =>
    new Promise((resolve) => {
      const message = {
        ...EMPTY_TRANSACTION_MESSAGE,
        lastKey: request.key,
        revision,
        deadlineMs,
        ...request,
      };
      calls.call(message, (answer) => {
        hybridClock.observe(answer.revision);
        // A response is valid only while it is delivered.
        resolve({ ...answer, content: answer.content.slice() });
      });
    });
  const requests = parts.map(({ keys, transaction }) => ({
    key: keys[0].key,
    content: encodeTransaction(transaction).slice(),
  }));
  const { fence, read } = TransactionMessageKind;

  const fences = await Promise.all(requests.map((request) => ask({ ...request, kind: fence })));
  const unfenced = findRefusal(fences);
  if (unfenced !== undefined) return unfenced;
  const leaders: Uint8Array[] = [];
  const deciding = new Map<RangeId | undefined, Uint8Array>();
  for (const { content } of fences) {
    const fields = new FieldReader(content);
    leaders.push(fields.next());
    while (!fields.isAtEnd) {
      const anchor = fields.next();
      deciding.set(locator.locate(anchor)?.id, anchor);
    }
  }
  for (const { range } of parts) deciding.delete(range);
  const others = [...deciding.values()].map((key) => ask({ kind: fence, key, content: EMPTY_BYTES }));
  const undecided = findRefusal(await Promise.all(others));
  if (undecided !== undefined) return undecided;

  const answers = await Promise.all(
    requests.map((request, i) => ask({ ...request, kind: read, transaction: leaders[i] })),
  );
  return findRefusal(answers) ?? { revision, votes: answers.map(({ content }) => decodeVote(content)) };
}

function findRefusal(answers: readonly RangeAnswer[]): ErrorCode | undefined {
  return answers.find(({ refusal }) => refusal !== undefined)?.refusal;
}
