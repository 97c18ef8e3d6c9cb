import { EMPTY_BYTES, isWithin } from '@holdfast/io';
import type { Lookup } from '@holdfast/lsm';
import {
  EMPTY_TRANSACTION_MESSAGE,
  type ErrorCode,
  readTransaction,
  type Transaction,
  TransactionMessageKind,
  wallMsOfRevision,
} from '@holdfast/wire';
import { CommandBuilder } from '../../log/commands/command-builder.ts';
import { ABSENT, type LiveVersion } from '../../range/state/writes/command-overlay.ts';
import { CommandReader } from '../../log/commands/command-reader.ts';
import { withRowsCompared } from '../../range/state/writes/row-checks.ts';
import { DocumentWork } from '../../range/state/writes/document-work.ts';
import { readExpiry } from '../../base/stored-value.ts';
import { readUnit } from '../../range/state/writes/atomic-mutation.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { addTransaction } from './add-transaction.ts';
import { READ_FAILURE } from '../../range/reads.ts';
import { decodeKeyspaceId } from '../../base/tree-keys.ts';
import { encodeFields } from '../../range/state/transactions/fields.ts';
import { isWrittenIn } from '../../range/state/transactions/later-writes.ts';
import { NO_KEYS, type UsedKeys, widen } from '../../range/state/transactions/used-keys.ts';
import { finish } from '../../range/state/indexes/paced-work.ts';
import { Resolution } from '../../log/commands/command.ts';
import { hasIntervals, partition, listSpans, collectUsedKeys } from './partition.ts';
import { prepare } from '../../range/state/transactions/prepare.ts';
import { type RangeAnswer, type RangeRpc, type RangeRequest, refusal, type Reply } from './range-rpc.ts';
import type { RangeLocator } from './range-locator.ts';
import type { PreparedPart } from '../../range/state/transactions/records.ts';
import { encodeTransactionId, isDecidable } from '../../range/state/transactions/transaction-id.ts';

/** The checks and reads of a request, in a range that this node leads. */
interface Part {
  readonly replica: Replica;
  readonly transaction: Transaction;
  readonly used: UsedKeys;
}

/** The revision is too old to be the present: the transaction has to choose a later one. */
const OVERTAKEN: ErrorCode = 'HF_CONFLICT';

/** The part of this node's ranges in read-only transactions. See `read-only.ts` for the protocol. Nothing is locked. */
export class ReadOnlyParts {
  readonly #context: Pick<NodeContext, 'time' | 'tree' | 'hybridClock' | 'pacing'>;
  readonly #ranges: Pick<Ranges, 'wake'>;
  readonly #locator: RangeLocator;
  readonly #calls: () => RangeRpc;

  constructor(
    context: Pick<NodeContext, 'time' | 'tree' | 'hybridClock' | 'pacing'>,
    ranges: Pick<Ranges, 'wake'>,
    locator: RangeLocator,
    calls: () => RangeRpc,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#locator = locator;
    this.#calls = calls;
  }

  /**
   * Makes this leader stamp all further writes above the revision of the request. The response has its clock, and as fields its
   * range and term, then the anchors of the transactions that have locked keys of the part for writing.
   */
  fence(request: RangeRequest, reply: Reply): void {
    const part = this.#getPart(request);
    if (typeof part === 'string') return reply(refusal(part));
    const { hybridClock } = this.#context;
    hybridClock.observe(request.revision);
    const { id, raft } = part.replica;
    const anchors = listWriters(part).map(({ anchor }) => anchor);
    const content = encodeFields([encodeTransactionId(id, raft.term, 0), ...anchors]);
    const answer = (failure: ErrorCode | undefined): void =>
      reply({ refusal: failure, revision: hybridClock.read(), resolution: 0, content });
    // The second round confirms the leaders of the parts. A range that only decides their locks has no second round, and
    // the fence of a deposed leader would not bind its successor.
    if (request.content.length > 0) answer(undefined);
    else void this.#confirm(part.replica).then(answer);
  }

  /** Responds with the vote of the part at the revision of the request, or refuses with `HF_CONFLICT` if that is overtaken. */
  read(request: RangeRequest, reply: Reply): void {
    // The bytes of a request are valid only during this call.
    const kept = { ...request, key: request.key.slice(), content: request.content.slice() };
    const part = this.#getPart(kept);
    if (typeof part === 'string') return reply(refusal(part));
    const { id, raft, applied } = part.replica;
    // Another leader was not fenced, and a new one may not have applied all acknowledged writes yet.
    if (!isDecidable(request.transaction, id, raft.term) || applied.term !== raft.term)
      return reply(refusal('HF_NOT_LEADER'));
    this.#read(part, kept).then(
      (vote) => {
        const answer = typeof vote === 'string' ? refusal(vote) : { ...NOTHING, content: vote };
        reply({ ...answer, revision: this.#context.hybridClock.read() });
      },
      // What cannot be read now is being repaired.
      () => reply(refusal('HF_UNAVAILABLE')),
    );
  }

  async #read(part: Part, request: RangeRequest): Promise<Uint8Array | ErrorCode> {
    const { replica, used } = part;
    const { revision, deadlineMs } = request;
    const { tree, time, hybridClock } = this.#context;
    // Writes that may be complete by now: those that are applied, and those of transactions that are decided elsewhere.
    let completeTo = replica.applied.revision;
    const loggedMs = replica.timeMs;
    const inquiries = listWriters(part).map((lock) => this.#inquire(lock, deadlineMs));
    const failure = await this.#confirm(replica);
    if (failure !== undefined) return failure;
    const decisions = await Promise.all(inquiries);
    if (decisions.some((answer) => answer.refusal === undefined && answer.revision > revision))
      return OVERTAKEN;
    // Transactions that lock keys from now on get later revisions, so this ends.
    for (;;) {
      const lock = listWriters(part).find(({ offer }) => offer <= revision);
      if (lock === undefined) break;
      await new Promise<void>((resolve) => replica.locks.wait(lock, resolve));
      if (!replica.isLeader) return 'HF_NOT_LEADER';
    }
    const unknown = decisions.find(
      (answer) => answer.refusal !== undefined && answer.refusal !== 'HF_CONFLICT',
    );
    if (unknown !== undefined) return 'HF_UNAVAILABLE';
    // A decision without a record may have been carried out, and forgotten, while the request was under way.
    if (decisions.some((answer) => answer.refusal === undefined && answer.revision === 0))
      completeTo = replica.applied.revision;

    const nowMs = Math.min(time.nowMs(), wallMsOfRevision(revision));
    const { vote, expiries } = await voteAt(this.#context, part, revision, nowMs);
    if (completeTo > revision && (await isWrittenIn(tree, listSpans(used), revision, completeTo)))
      return OVERTAKEN;
    const current = this.#getPart(request);
    if (typeof current === 'string') return current;
    if (current.replica !== replica || revision < tree.horizon) return OVERTAKEN;
    // An earlier read may have hidden this value already.
    if (expiries.some((dueMs) => dueMs > nowMs && dueMs <= loggedMs)) return OVERTAKEN;
    if (expiries.some((dueMs) => dueMs <= nowMs && dueMs > replica.timeMs)) {
      // A value is hidden only once the log has recorded its time, so that no later leader shows it again.
      replica.closeRevision(hybridClock.now());
      this.#ranges.wake(replica);
      return OVERTAKEN;
    }
    return vote;
  }

  /** Waits until a majority has confirmed the leader and has seen its clock, and its whole log is applied. */
  #confirm(replica: Replica): Promise<ErrorCode | undefined> {
    return new Promise((resolve) => {
      replica.read({
        minIndex: replica.raft.last,
        readable: () => resolve(undefined),
        failed: (failure) => resolve(READ_FAILURE[failure]),
      });
      this.#ranges.wake(replica);
    });
  }

  /** Asks whether a transaction is decided. The refusal `HF_CONFLICT` means that it certainly was not when it was asked. */
  #inquire(
    { id, anchor }: PreparedPart,
    deadlineMs: number,
  ): Promise<Pick<RangeAnswer, 'refusal' | 'revision'>> {
    const inquiry = { kind: TransactionMessageKind.inquire, key: anchor, lastKey: anchor, transaction: id };
    return new Promise((resolve) => {
      this.#calls().call({ ...EMPTY_TRANSACTION_MESSAGE, ...inquiry, deadlineMs, waits: true }, (answer) => {
        this.#context.hybridClock.observe(answer.revision);
        resolve({ refusal: answer.refusal, revision: answer.revision });
      });
    });
  }

  /** A request without content is for the range of its key, and has no keys. */
  #getPart({ key, content }: RangeRequest): Part | ErrorCode {
    const replica = this.#locator.locate(key)?.replica;
    if (replica?.isLeader !== true) return 'HF_NOT_LEADER';
    if (content.length === 0) return { replica, transaction: NO_STEPS, used: NO_KEYS };
    const transaction = readTransaction(content);
    const parts = partition(transaction, (treeKey) => this.#locator.locate(treeKey)?.id);
    if (parts?.length !== 1 || parts[0].range !== replica.id) return 'HF_WRONG_RANGE';
    const { descriptor } = replica;
    // The range was divided after its rows were read.
    if (!hasIntervals(descriptor, parts[0].intervals)) return 'HF_PRECONDITION_FAILED';
    if (parts[0].keys.some((used) => descriptor.closed.has(decodeKeyspaceId(used.key))))
      return 'HF_KEYSPACE_NOT_FOUND';
    if (descriptor.restoring !== undefined) return 'HF_CONFLICT';
    return { replica, transaction, used: widen(collectUsedKeys(parts[0])) };
  }
}

const NO_STEPS: Transaction = { checks: [], success: [], failure: [] };
const NOTHING: RangeAnswer = { refusal: undefined, revision: 0, resolution: 0, content: EMPTY_BYTES };

/** The transactions that have locked keys of a part for writing. */
function listWriters({ replica, used: { reads, intervals } }: Part): readonly PreparedPart[] {
  const { held } = replica.locks;
  const writers = reads.flatMap((key) => held.findWriter(key) ?? []);
  const isCompared = (key: Uint8Array): boolean => intervals.some((interval) => isWithin(interval, key));
  if (intervals.length > 0) writers.push(...held.values().filter(({ writes }) => writes.some(isCompared)));
  return [...new Set(writers)];
}

/**
 * Evaluates the checks and both lists of reads at a revision.
 * @param nowMs values that have expired by then are absent
 * @returns the encoded `Vote`, and the times of expiry of the values of single keys
 */
async function voteAt(
  { tree, pacing }: Pick<NodeContext, 'tree' | 'pacing'>,
  {
    transaction,
    replica: {
      descriptor,
      proposals: { version },
    },
  }: Part,
  revision: number,
  nowMs: number,
): Promise<{ readonly vote: Uint8Array; readonly expiries: readonly number[] }> {
  const builder = new CommandBuilder();
  addTransaction(builder, transaction, () => 0);
  const command = new CommandReader(builder.finish(1, nowMs));
  command.next();
  const unit = await withRowsCompared(
    { tree, revision, nowMs, descriptor, pacing, version },
    readUnit(command),
  );
  const expiries: number[] = [];
  const live = (found: Lookup | undefined): LiveVersion => {
    if (found === undefined) return ABSENT;
    const dueMs = readExpiry(found.value);
    if (dueMs === 0) return found;
    expiries.push(dueMs);
    return dueMs <= nowMs ? ABSENT : found;
  };
  const readLive = (key: Uint8Array): LiveVersion | Promise<LiveVersion> => {
    const found = tree.get(key, revision);
    return found instanceof Promise ? found.then(live) : live(found);
  };
  const state = { readLive, documents: new DocumentWork(pacing).begin(nowMs, version), isAnswered: true };
  const { votes } = await finish(prepare([{ unit, member: 0, expected: Resolution.success }], state, nowMs));
  return { vote: votes[0], expiries };
}
