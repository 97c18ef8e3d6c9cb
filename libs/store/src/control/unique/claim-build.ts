import { compareBytes, decodeUtf8, EMPTY_BYTES, equalBytes, isWithin, toHex } from '@holdfast/io';
import { UNIQUE_COMPOUND_BYTES_MAX, UNIQUE_VALUES_MAX } from '@holdfast/index';
import { TURN_STEPS } from '@holdfast/expression';
import { INDEX_FAILURES, Condition } from '@holdfast/wire';
import { isMislabelled } from '../../base/mislabelled-json.ts';
import { readExpiry, readStoredValue } from '../../base/stored-value.ts';
import type { IndexChange } from '../../range/state/indexes/index-change.ts';
import { rowsFrom } from '../../range/state/indexes/index-steps.ts';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';
import { keyspaceRowBounds } from '../../range/state/indexes/row-bounds.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Replica } from '../../range/replica.ts';
import type { Transactions } from '../transactions/transactions.ts';
import { dataKey, decodeKeyspaceId, decodeUserKey } from '../../base/tree-keys.ts';
import { type Claim, UNCLAIMABLE } from '../../range/state/unique/claim.ts';
import { type UniqueConflict } from './claim-locks.ts';
import { SMALL_CLAIMS_MAX } from './claim-messages.ts';
import { mayHideUniqueValue } from '../../range/state/unique/opaque-rows.ts';
import { UNPACED } from '../../range/state/indexes/paced-work.ts';
import { UniqueRows } from '../../range/state/unique/unique-rows.ts';

/** Most rows that one step reads. */
const STEP_ROWS_MAX = 1000;
/** A step ends when its rows have taken this much work, in the steps of a `WorkBudget`. */
const STEP_WORK_MAX = 2 * TURN_STEPS;
/** Deadline of one step, in milliseconds. */
const STEP_MS = 10_000;
/** Most pairs of rows that the reason of a failure names, and most characters of each key. */
const NAMED_MAX = 10;
const NAMED_CHARS_MAX = 100;

interface ReadRow {
  readonly key: Uint8Array;
  readonly revision: number;
}

interface ReadRows {
  readonly rows: readonly ReadRow[];
  readonly claims: readonly Claim[];
  /** User key of the first row after them; empty: there is none. */
  readonly end: Uint8Array;
}

type Change = IndexChange & { readonly kind: 'claimed' | 'fail' };

/**
 * Gets the claims of rows that are older than a unique index. New values are claimed by their writes meanwhile, so every
 * row before the position of the build has its claims.
 */
export class ClaimBuild {
  readonly #context: Pick<NodeContext, 'tree' | 'time'>;
  readonly #transactions: Pick<Transactions, 'begin'>;

  constructor(context: Pick<NodeContext, 'tree' | 'time'>, transactions: Pick<Transactions, 'begin'>) {
    this.#context = context;
    this.#transactions = transactions;
  }

  /** Claims the values of the next rows. @returns what the log has to record; undefined: try again */
  async step(replica: Replica, index: RangeIndex): Promise<Change | undefined> {
    const { id, keyspace, next } = index;
    // A transaction that has locked its rows before the index existed writes them without claims.
    const isFirst =
      compareBytes(dataKey(keyspace, next), keyspaceRowBounds(replica.descriptor, keyspace).start) <= 0;
    if (isFirst && !(await replica.locks.outlast(keyspace))) return undefined;
    const read = await this.#read(replica, index);
    if ('kind' in read) return read;
    const { rows, claims, end } = read;
    if (claims.length === 0) return { kind: 'claimed', id, end };
    const result = await this.#claim(replica, rows, claims);
    if (result === 'claimed') return { kind: 'claimed', id, end };
    if (result === 'failed') return undefined;
    // The value may have moved from one row to the other since this one was read.
    for (const { row } of result) {
      const { revision } = rows.find(({ key }) => equalBytes(key, row)) ?? {};
      if (!(await this.#isCurrent(replica, row, revision))) return undefined;
    }
    return {
      kind: 'fail',
      id,
      reason: `${INDEX_FAILURES.HF_NOT_UNIQUE}: ${result.slice(0, NAMED_MAX).map(formatPair).join('; ')}`,
    };
  }

  /** Whether a row still is the live version with this revision, and no transaction is about to replace it. */
  async #isCurrent(
    { descriptor, locks }: Replica,
    row: Uint8Array,
    revision: number | undefined,
  ): Promise<boolean> {
    if (!isWithin(descriptor, row) || locks.held.findWriter(row) !== undefined) return false;
    const [found] = await this.#context.tree.multiGet([row]);
    if (found === undefined || found.revision !== revision) return false;
    const dueMs = readExpiry(found.value);
    return dueMs === 0 || dueMs > this.#context.time.nowMs();
  }

  async #read(replica: Replica, index: RangeIndex): Promise<ReadRows | Change> {
    const { descriptor } = replica;
    let work = 0;
    // Other indexes of the keyspace have their own builds, and their own faults.
    const unique = UniqueRows.of([index], { ...UNPACED, charge: (steps) => void (work += steps) });
    const { tree, time } = this.#context;
    const { id, keyspace, next } = index;
    const nowMs = time.nowMs();
    const rows: ReadRow[] = [];
    const claims: Claim[] = [];
    const mislabelled: string[] = [];
    let [count, end] = [0, EMPTY_BYTES];
    const cursor = tree.iterator(
      rowsFrom(keyspaceRowBounds(descriptor, keyspace), keyspace, next, EMPTY_BYTES),
    );
    try {
      while (cursor.next() || (await cursor.load())) {
        if (
          count++ === STEP_ROWS_MAX ||
          work >= STEP_WORK_MAX ||
          claims.length + UNIQUE_VALUES_MAX > SMALL_CLAIMS_MAX
        ) {
          end = decodeUserKey(cursor.key).slice();
          break;
        }
        const { key, value, revision } = cursor;
        work += key.length + value.length;
        const dueMs = readExpiry(value);
        if (dueMs !== 0 && dueMs <= nowMs) continue;
        if (index.checksTypes === true && isMislabelled(readStoredValue(value)))
          mislabelled.push(formatRowKey(key));
        const claimed = unique?.needed(key, value) ?? [];
        if (claimed.some((claim) => claim.key.length === UNCLAIMABLE.length)) {
          const row = `${INDEX_FAILURES.HF_VALUE_NOT_INDEXABLE} ${formatRowKey(key)}`;
          const reason = mayHideUniqueValue(index.fields, value)
            ? `${row} is a Deno KV value that JSON cannot represent`
            : `${row} has more than ${UNIQUE_VALUES_MAX} values, or more than ${UNIQUE_COMPOUND_BYTES_MAX} bytes of arrays and objects in the fields`;
          return { kind: 'fail', id, reason };
        }
        if (claimed.length === 0) continue;
        claims.push(...claimed);
        rows.push({ key: key.slice(), revision });
      }
    } finally {
      cursor.close();
    }
    if (mislabelled.length === 0) return { rows, claims, end };
    return { kind: 'fail', id, reason: describeMislabelled(mislabelled) };
  }

  #claim(
    replica: Replica,
    rows: readonly ReadRow[],
    claims: readonly Claim[],
  ): Promise<'claimed' | 'failed' | readonly UniqueConflict[]> {
    const checks = rows.map(({ key, revision }) => ({
      keyspace: decodeKeyspaceId(key),
      key: decodeUserKey(key),
      condition: Condition.revisionEquals,
      revision,
      value: EMPTY_BYTES,
    }));
    return new Promise((resolve) => {
      this.#transactions.begin({
        replica,
        transaction: { checks, success: [], failure: [] },
        claims,
        deadlineMs: STEP_MS,
        isNamed: false,
        addRecord: () => undefined,
        wants: () => true,
        settled: ({ succeeded }) => resolve(succeeded ? 'claimed' : 'failed'),
        failed: () => resolve('failed'),
        refused: (_, conflicts) => resolve(conflicts ?? 'failed'),
      });
    });
  }
}

function describeMislabelled(keys: readonly string[]): string {
  const rows = `${INDEX_FAILURES.HF_VALUE_NOT_INDEXABLE}${keys.length === 1 ? '' : 's'} ${keys.slice(0, NAMED_MAX).join(', ')}`;
  const search = `WHERE _content_type NOT LIKE 'application/%json%'`;
  return `${rows}: JSON that is stored as text, as a form or without a media type has no fields. Find such rows with ${search}, write them again as application/json (or as application/octet-stream if they are not documents), and rebuild the index`;
}

function formatPair({ row, owner }: UniqueConflict): string {
  return `${formatRowKey(owner)} and ${formatRowKey(row)}`;
}

function formatRowKey(row: Uint8Array): string {
  const key = decodeUserKey(row);
  const text = decodeUtf8(key);
  const name = text === undefined ? `0x${toHex(key)}` : JSON.stringify(text);
  return name.length > NAMED_CHARS_MAX ? `${name.slice(0, NAMED_CHARS_MAX)}…` : name;
}
