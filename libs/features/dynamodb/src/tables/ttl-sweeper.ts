import { KEYSPACE_CHANGES_KEY, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { quoteName } from '@holdfast/index';
import { asError, type KeyspaceId, PeriodicTask, randomFraction, utf8 } from '@holdfast/io';
import { Condition, Consistency, hasCode, HoldfastError, OpKind, ClusterTime } from '@holdfast/wire';
import { toField } from '../items/row-sources.ts';
import { Call, type Environment } from '../requests/call.ts';
import { ALL_RIGHTS } from '../requests/cluster.ts';
import { listVisible } from './table-operations.ts';
import type { Table } from './table.ts';

/** The mean pause between two passes over all tables, in milliseconds. */
const PASS_MS = 5000;
/** Each table adds so much to the pause, so that the load of idle tables is bounded. */
const TABLE_MS = 20;
/** The maximum number of items that one pass deletes from one table. */
const BATCH_ITEMS = 200;
/** DynamoDB takes an earlier time for a mistake, and keeps the item. */
const OLDEST_SECONDS = 5 * 365 * 24 * 60 * 60;
/** A merge patch that changes nothing but the expiry of the row. */
const EXPIRE = { value: utf8('{}'), contentType: utf8('application/json'), patchFlags: 0, ttlMs: 1 };

/**
 * Deletes the items whose time to live has passed. Every gateway runs one: a deletion depends on the revision that was read, so they
 * need no coordination.
 */
export class TtlSweeper {
  readonly #environment: Environment;
  readonly #failed: (error: Error) => void;
  #tables: readonly Table[] = [];
  /** The revision of the list of keyspaces that `#tables` is from. */
  #listedRevision = 0;
  readonly #task: PeriodicTask;

  constructor(environment: Environment, failed: (error: Error) => void) {
    this.#environment = environment;
    this.#failed = failed;
    const { clock, random } = environment;
    this.#task = new PeriodicTask({
      clock,
      intervalMs: () => (PASS_MS + TABLE_MS * this.#tables.length) * (0.5 + randomFraction(random)),
      run: () => this.#pass(),
    }).start();
  }

  close(): void {
    this.#task.close();
  }

  /** The next pass follows at once if a table has further expired items. */
  async #pass(): Promise<void> {
    await this.#attempt((call) => this.#list(call));
    for (const table of this.#tables)
      if (await this.#attempt((call) => sweep(call, table))) this.#task.wake();
  }

  async #attempt<T>(step: (call: Call) => Promise<T>): Promise<T | undefined> {
    if (this.#task.isClosed) return undefined;
    try {
      return await step(new Call(this.#environment, { rights: ALL_RIGHTS, region: '' }));
    } catch (error) {
      // Outages are reported elsewhere, and a deleted table leaves the list with the next pass.
      const isExpected =
        hasCode(error, 'HF_KEYSPACE_NOT_FOUND') || (error instanceof HoldfastError && error.retryable);
      if (!this.#task.isClosed && !isExpected) this.#failed(asError(error));
      return undefined;
    }
  }

  async #list(call: Call): Promise<void> {
    const keyspace = SYSTEM_KEYSPACE_ID as KeyspaceId;
    // Any replica answers, so the range `meta` of an idle cluster can sleep.
    const { revision } = await call.cluster.execute({
      kind: OpKind.getRevision,
      keyspace,
      key: KEYSPACE_CHANGES_KEY,
      consistency: Consistency.eventual,
    });
    if (revision <= this.#listedRevision) return;
    this.#tables = (await listVisible(call)).filter(({ definition }) => definition.ttl !== undefined);
    this.#listedRevision = revision;
  }
}

/** @returns whether there can be further expired items */
async function sweep(call: Call, listed: Table): Promise<boolean> {
  const { keyspace, definition } = listed;
  const field = toField({ name: definition.ttl?.attribute ?? '', type: 'N' });
  const nowSeconds = call.clock.wallMs() / 1000;
  const from = quoteName(keyspace.name);
  const page = await call.cluster.statements.page({
    text: `SELECT ${from}._key, ${from}._revision, ${field} AS due FROM ${from} WHERE ${field} > $1 AND ${field} < $2 ORDER BY ${field} LIMIT ${BATCH_ITEMS}`,
    parameters: [String(nowSeconds - OLDEST_SECONDS), String(nowSeconds)],
    permit: () => ({ keyspace: keyspace.id, keys: undefined }),
    ...call.remaining,
  });
  // The clock of one gateway must not delete anything early.
  const rows = page.rows
    .map((row) => JSON.parse(row) as { _key: string; _revision: number; due: number })
    .filter(({ due }) => due * 1000 < new ClusterTime(page.revision).toDate().getTime());
  if (rows.length === 0) return false;
  const table = await call.find(listed.name);
  if (table?.keyspace.id !== keyspace.id || table.definition.ttl?.serial !== definition.ttl?.serial)
    return false;
  const deletions = await Promise.all(
    rows.map(async ({ _key: key, _revision: revision }) => {
      const row = { keyspace: keyspace.id, key: utf8(key), condition: Condition.revisionEquals, revision };
      try {
        // A stream must tell these deletions from those of applications, so the store itself has to make them.
        await call.execute(
          table.enabledStream === undefined
            ? { kind: OpKind.delete, ...row }
            : { kind: OpKind.put, ...row, ...EXPIRE },
        );
        return true;
      } catch (error) {
        if (hasCode(error, 'HF_PRECONDITION_FAILED')) return false;
        throw error;
      }
    }),
  );
  return rows.length === BATCH_ITEMS && deletions.includes(true);
}
