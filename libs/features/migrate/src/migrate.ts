import { sleep } from '@holdfast/io';
import type { MigrationState } from '@holdfast/client';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { refuseChangedSchemas } from './base-schemas.ts';
import { refuseStaleFeeds } from './feed-fields.ts';
import type { MigrateOptions } from './migrate-options.ts';
import type { MigrationClient } from './migration-client.ts';
import type { Migration } from './migration-files.ts';
import { busyError, tryLock } from './migration-lock.ts';
import { MigrationRun } from './migration-run.ts';
import { listEntries, listStates, planRun } from './plan.ts';
import { type History, readHistory } from './records.ts';

/** The interval at which a caller that waits for the lock reads the records, in milliseconds. */
const FOLLOW_MS = 250;

/**
 * The state of each file, and of each record without a file, by their numbers. It changes nothing.
 *
 * @throws HoldfastError, also if the files contradict the records
 */
export async function listMigrations(
  client: MigrationClient,
  migrations: readonly Migration[],
  { keyspace, acceptEdit }: Pick<MigrateOptions, 'keyspace' | 'acceptEdit'>,
): Promise<readonly MigrationState[]> {
  return listStates(migrations, await readHistory(client, keyspace, migrations), acceptEdit);
}

/**
 * Applies the migrations that are not complete, in order, and continues one that was interrupted. While another run has the lock,
 * it reports the progress in the records, and takes over if that run ends with work left.
 *
 * @returns the number of migrations that were completed during this call
 * @throws HoldfastError as {@link planRun}, {@link refuseStaleFeeds} and {@link refuseChangedSchemas}, or with the file and the line of the statement that has
 * failed. The statements before it stay applied.
 */
export async function migrate(
  client: MigrationClient,
  migrations: readonly Migration[],
  options: MigrateOptions,
): Promise<number> {
  const { keyspace, waitMs = Number.POSITIVE_INFINITY, signal, clock, onEvent } = options;
  const untilMs = clock.monotonicMs() + waitMs;
  let history = await readHistory(client, keyspace, migrations);
  let due = planRun(migrations, history, options);
  const follower = new Follower(due, onEvent);
  for (let isFirst = true; due.length > 0; isFirst = false) {
    if (signal?.aborted === true) throw new HoldfastError('HF_CANCELLED', { cause: signal.reason });
    await using lock = await tryLock(client, history);
    if (lock === undefined) {
      if (clock.monotonicMs() >= untilMs) throw busyError();
      if (isFirst) onEvent?.({ kind: 'waiting' });
      await sleep(clock, FOLLOW_MS);
      await options.pace?.();
    }
    history = await readHistory(client, keyspace, migrations);
    due = planRun(migrations, history, options);
    follower.report(migrations, history);
    if (lock === undefined || due.length === 0) continue;
    await refuseStaleFeeds(client, due);
    await refuseChangedSchemas(client, migrations, due, history.records);
    await new MigrationRun(client, migrations, history, lock, options).apply(due);
    return follower.applied + due.length;
  }
  await confirmOldRecords(client, history);
  return follower.applied;
}

/** Records of 0.1.0 are confirmed even if nothing is due, so that their loss is noticed from then on. A reader leaves them as they are. */
async function confirmOldRecords(client: MigrationClient, history: History): Promise<void> {
  for (const governance of history.governed) {
    if (!governance.isWhollyWritable || governance.judge(history) !== 'unconfirmed') continue;
    const { checks, writes } = governance.confirm(history);
    const [{ keyspace = '', key }] = writes;
    const transaction = { checks, success: writes, failure: [] };
    await client.execute({ kind: OpKind.transaction, keyspace, key, transaction });
  }
}

/** Turns the changes that another run makes to the records into events. */
class Follower {
  applied = 0;
  /** The last reported state of each migration that is not applied yet, by its number. */
  readonly #awaited: Map<number, string>;
  readonly #onEvent: MigrateOptions['onEvent'];

  constructor(due: readonly Migration[], onEvent: MigrateOptions['onEvent']) {
    this.#awaited = new Map(due.map(({ version }) => [version, '']));
    this.#onEvent = onEvent;
  }

  report(migrations: readonly Migration[], history: History): void {
    for (const { state: migration } of listEntries(migrations, history)) {
      const { version, state } = migration;
      if (state === 'applied' && this.#awaited.delete(version)) {
        this.applied++;
        this.#onEvent?.({ kind: 'applied', migration });
      } else if (state === 'partial' && this.#awaited.has(version)) {
        const shown = JSON.stringify(migration);
        if (this.#awaited.get(version) !== shown) this.#onEvent?.({ kind: 'progress', migration });
        this.#awaited.set(version, shown);
      }
    }
  }
}
