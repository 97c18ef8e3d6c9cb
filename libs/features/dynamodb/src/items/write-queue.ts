/**
 * Commits writes that depend on the old items (ADR 0133). Each request is one transaction, which checks the versions that its decision
 * is based on. The writes of one item are serialized, so those of one process do not conflict. Those that wait together are sent together,
 * each on condition of the value that its predecessor writes, and so share one round trip and one log entry.
 *
 * Invariant: a request is applied at most once, and all its copies get the same response. Its attempts share an idempotency key, whose
 * record is that of the one without a conflict. Refusals are recorded too: otherwise a retry could report that the condition has failed
 * because of its own first attempt.
 */
import { assert, type Clock, EMPTY_BYTES, sleep, utf8 } from '@holdfast/io';
import type { OpResult, RequestedCheck, RequestedStep } from '@holdfast/transport';
import { Condition, KEEP_TTL, OpKind, ClusterTime } from '@holdfast/wire';
import type { DynamoDbError } from '../errors.ts';
import type { Call, Identity } from '../requests/call.ts';
import type { Item } from '../values/attribute-value.ts';
import { type ItemRow, readVersions, toVersion, type Version } from './item-row.ts';

const JSON_TYPE = utf8('application/json');
/** One batch has no further request after so many requests, bytes of values, or milliseconds of evaluation. */
const BATCH_REQUESTS = 256;
const BATCH_BYTES = 1024 * 1024;
const BATCH_MS = 10;
/** A value up to this size, in bytes, comes back with a conflict, so that the next batch needs no read. */
const RETURNED_BYTES = 16 * 1024;
/** After so many conflicts, a transaction over several items pauses between its attempts. */
const IMMEDIATE_RETRIES = 3;
/**
 * A process that writes a row without a gap always wins against others, and does not notice them. So after a time slice of this many
 * batches, it pauses for as long as a few of them have taken.
 */
const SLICE_BATCHES = 16;
const PAUSED_BATCHES = 3;
/** The longest pause, in milliseconds. A batch can have waited for an election. */
const PAUSE_MS = 500;

/** A row of a request, and how the request uses it. */
export interface Target extends ItemRow {
  /** The decision depends on its old item. */
  readonly isRead: boolean;
  readonly isWritten: boolean;
  /** As with `UPDATE` in SQL. Otherwise the row gets the default of its keyspace. */
  readonly keepsExpiry: boolean;
}

/** What a request does for given old items: it is refused, or it writes new versions and has a result. */
export type Decision<T> =
  | { readonly refusal: DynamoDbError }
  | {
      /** For each target that is written: its new content. */
      readonly versions: readonly (Pick<Version, 'value' | 'item'> | undefined)[];
      readonly result: T;
    };

/** A read-modify-write of one or more rows. */
export interface Change<T> {
  /** Distinct rows. */
  readonly targets: readonly Target[];
  readonly identity: Identity;
  /**
   * Computes the decision, without side effects.
   *
   * @param old the item of each target that is read
   * @param isReplay an earlier copy of the request has been committed
   */
  decide(old: readonly (Item | undefined)[], isReplay: boolean): Decision<T> | Promise<Decision<T>>;
}

interface Request {
  readonly call: Call;
  readonly change: Change<unknown>;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** The records under its name that are not its outcome: those of a token that has expired, and conflicts that format 6 has recorded. */
  generation: number;
}

/** The requests for one row, in the order of their arrival. It exists only while there are any. */
interface RowQueue {
  readonly requests: Set<Request>;
  /** A batch is in progress. */
  isBusy?: boolean;
  /** The current time slice: the batches without a conflict since `sinceMs`. */
  slice?: { batches: number; readonly sinceMs: number } | undefined;
  /** What the row probably has. Every use of it is checked in a transaction. */
  expected?: Version | undefined;
}

/** A request runs when it is the first in the queues of all its rows. It joins them all at once, so there is no deadlock. */
export class WriteQueue {
  readonly #queues = new Map<string, RowQueue>();

  /** @throws DynamoDbError the refusal. HoldfastError if the outcome is unknown, or the store has refused the write. */
  commit<T>(call: Call, change: Change<T>): Promise<T> {
    assert(
      new Set(change.targets.map(({ id }) => id)).size === change.targets.length,
      'the rows of a request are distinct',
    );
    return new Promise<T>((resolve, reject) => {
      const request = { call, change, resolve, reject, generation: 0 } as Request;
      for (const { id } of change.targets) {
        const queue = this.#queues.get(id) ?? { requests: new Set() };
        this.#queues.set(id, queue);
        queue.requests.add(request);
      }
      this.#startIfFirst(request);
    });
  }

  #queue({ id }: Target): RowQueue {
    const queue = this.#queues.get(id);
    assert(queue !== undefined, 'the queue of a row exists until its last request has ended');
    return queue;
  }

  #startIfFirst(request: Request | undefined): void {
    const queues = request?.change.targets.map((target) => this.#queue(target)) ?? [];
    if (request === undefined || queues.some((queue) => queue.isBusy === true || first(queue) !== request))
      return;
    for (const queue of queues) queue.isBusy = true;
    void this.#run(request, queues);
  }

  /** Runs batches until `head` has ended, and then starts the next requests. */
  async #run(head: Request, queues: readonly RowQueue[]): Promise<void> {
    const { call, change } = head;
    try {
      await call.resolveConflicts(async ({ attempt }) => {
        if (attempt > 1 || queues[0].slice === undefined)
          queues[0].slice = { batches: 0, sinceMs: call.clock.monotonicMs() };
        const unknown = change.targets.filter(({ isRead }, i) => isRead && queues[i].expected === undefined);
        if (unknown.length > 0) {
          const versions = await readVersions(call, unknown);
          for (const [i, target] of unknown.entries()) this.#queue(target).expected = versions[i];
        }
        await this.#runBatch(head, queues, attempt > 1);
        if (!queues[0].requests.has(head)) return { result: undefined };
        const pauses = queues.length > 1 && attempt >= IMMEDIATE_RETRIES;
        return { conflict: { remedy: pauses ? undefined : 'queued' } };
      });
    } catch (error) {
      for (const queue of queues) queue.expected = undefined;
      this.#remove(head).reject(error);
    }
    await yieldAfterSlice(call.clock, queues[0]);
    for (const [i, queue] of queues.entries()) {
      queue.isBusy = false;
      if (queue.requests.size === 0) this.#queues.delete(change.targets[i].id);
    }
    for (const queue of queues) this.#startIfFirst(first(queue));
  }

  /** @param isContended only `head` is sent, because the requests behind it would probably fail with it */
  async #runBatch(head: Request, queues: readonly RowQueue[], isContended: boolean): Promise<void> {
    const attempts: Attempt[] = [];
    let versions = queues.map(({ expected }) => expected);
    let bytes = 0;
    const { clock } = head.call;
    const endsAtMs = clock.monotonicMs() + BATCH_MS;
    for (const request of queues.length === 1 && !isContended ? queues[0].requests : [head]) {
      const isFull =
        attempts.length === BATCH_REQUESTS ||
        bytes > BATCH_BYTES ||
        (bytes > 0 && clock.monotonicMs() > endsAtMs);
      if (isFull || request.change.targets.length !== queues.length) break;
      const { change } = request;
      const old = versions.map((version, i) => (change.targets[i].isRead ? version?.item : undefined));
      const attempt = new Attempt(request, versions, await change.decide(old, false));
      attempts.push(attempt);
      bytes += (versions[0]?.value?.length ?? 0) + (attempt.after[0]?.value?.length ?? 0);
      versions = attempt.after;
    }
    const last = attempts.length - 1;
    const outcomes = await Promise.all(attempts.map((attempt, i) => this.#send(attempt, i === last)));
    for (const [i, queue] of queues.entries()) queue.expected = outcomes[last]?.[i];
  }

  /** Ends the request unless it was a conflict. @returns the committed versions of its rows, as far as they are known */
  async #send(attempt: Attempt, isLast: boolean): Promise<readonly (Version | undefined)[] | undefined> {
    const { request, decision, after } = attempt;
    const { change } = request;
    try {
      const result = await attempt.execute(isLast);
      const { failedCheck, results } = result.transaction();
      const isOutdated = result.replayed && (await isBeyondWindow(request, result));
      if (isOutdated || (failedCheck !== undefined && failedCheck < attempt.versionChecks)) {
        if (result.replayed) request.generation++;
        return results.length === 1 && !result.replayed
          ? [toVersion(change.targets[0], results[0])]
          : undefined;
      }
      this.#remove(request);
      if (result.replayed) {
        recall(request, result).then(request.resolve, request.reject);
        return undefined;
      }
      assert(
        result.succeeded === 'result' in decision,
        'without a conflict, exactly the refusals fail their checks',
      );
      if ('refusal' in decision) {
        request.reject(decision.refusal);
        return undefined;
      }
      request.resolve(decision.result);
      return after.map((version, i) =>
        version !== undefined && change.targets[i].isWritten
          ? { ...version, revision: result.revision }
          : version,
      );
    } catch (error) {
      this.#remove(request).reject(error);
      return undefined;
    }
  }

  #remove(request: Request): Request {
    for (const target of request.change.targets) this.#queue(target).requests.delete(request);
    return request;
  }
}

async function yieldAfterSlice(clock: Clock, queue: RowQueue): Promise<void> {
  const { slice } = queue;
  if (slice === undefined || ++slice.batches < SLICE_BATCHES) return;
  queue.slice = undefined;
  await sleep(
    clock,
    Math.min(PAUSE_MS, (PAUSED_BATCHES * (clock.monotonicMs() - slice.sinceMs)) / SLICE_BATCHES),
  );
}

function first({ requests }: RowQueue): Request | undefined {
  return requests.values().next().value;
}

/** The decision of a request for the expected versions of its rows, and the transaction for it. */
class Attempt {
  readonly request: Request;
  readonly decision: Decision<unknown>;
  readonly after: (Version | undefined)[];
  /** The first checks of the transaction compare versions. */
  readonly versionChecks: number;
  readonly #before: readonly (Version | undefined)[];

  constructor(request: Request, before: readonly (Version | undefined)[], decision: Decision<unknown>) {
    const { targets } = request.change;
    this.request = request;
    this.decision = decision;
    this.#before = before;
    this.versionChecks = targets.filter(({ isRead }) => isRead).length;
    this.after = before.map((version, i) => {
      const written = 'versions' in decision ? decision.versions[i] : undefined;
      assert(
        'refusal' in decision || targets[i].isWritten === (written !== undefined),
        'a decision has a version for each written row',
      );
      return written === undefined
        ? version
        : { ...written, revision: undefined, expires: targets[i].keepsExpiry && version?.expires };
    });
  }

  execute(returnsRow: boolean): Promise<OpResult> {
    const { call, change, generation } = this.request;
    const { targets, identity } = change;
    const isRefused = 'refusal' in this.decision;
    const checks: RequestedCheck[] = [];
    const success: RequestedStep[] = [];
    for (const [i, target] of targets.entries()) {
      const row = { keyspace: target.table.keyspace.id, key: target.bytes };
      if (target.isRead) checks.push({ ...row, ...toCondition(this.#before[i]), isOptimistic: true });
      if (!target.isWritten) continue;
      const value = isRefused ? undefined : this.after[i]?.value;
      success.push(
        value === undefined
          ? { kind: OpKind.delete, ...row }
          : {
              kind: OpKind.put,
              ...row,
              value,
              contentType: JSON_TYPE,
              patchFlags: this.after[i]?.expires === true ? KEEP_TTL : undefined,
            },
      );
    }
    const row = { keyspace: targets[0].table.keyspace.id, key: targets[0].bytes };
    // One of these always fails. The transaction then changes nothing, but its outcome is recorded like that of any write.
    if (isRefused)
      checks.push({ ...row, condition: Condition.exists }, { ...row, condition: Condition.absent });
    const isSmall = (this.#before[0]?.value ?? EMPTY_BYTES).length <= RETURNED_BYTES;
    const failure =
      returnsRow && targets.length === 1 && checks.length > 0 && isSmall
        ? [{ kind: OpKind.get, ...row }]
        : [];
    return call.execute({
      kind: OpKind.transaction,
      ...row,
      transaction: { checks, success, failure },
      // Checks alone need no right to write, so they leave no record.
      idempotencyKey: targets.some(({ isWritten }) => isWritten)
        ? call.toKey(identity, generation)
        : undefined,
      idempotencyScope: identity.windowMs === undefined ? 'call' : undefined,
      fingerprint: identity.fingerprint,
    });
  }
}

function toCondition(version: Version | undefined): Pick<RequestedCheck, 'condition' | 'revision' | 'value'> {
  assert(version !== undefined, 'a row has been read or written earlier in the batch');
  const { value, revision } = version;
  if (value === undefined) return { condition: Condition.absent };
  return revision === undefined
    ? { condition: Condition.valueEquals, value }
    : { condition: Condition.revisionEquals, revision };
}

/** Whether a recorded attempt is so old that its token now stands for a new request. */
async function isBeyondWindow(
  { call, change: { identity, targets } }: Request,
  { revision }: OpResult,
): Promise<boolean> {
  if (identity.windowMs === undefined) return false;
  const now = new ClusterTime(await call.readRevision(targets[0].table.keyspace.id, targets[0].bytes));
  return now.msSince(new ClusterTime(revision)) > identity.windowMs;
}

/** The response of an earlier copy: the same decision, for the items just before its transaction. */
async function recall({ call, change }: Request, { revision, succeeded }: OpResult): Promise<unknown> {
  const read = change.targets.filter(({ isRead }) => isRead);
  const versions = await readVersions(call, read, revision - 1);
  const decision = await change.decide(
    change.targets.map((target) => versions[read.indexOf(target)]?.item),
    true,
  );
  assert(succeeded === 'result' in decision, 'the same items lead to the same decision');
  if ('refusal' in decision) throw decision.refusal;
  return decision.result;
}
