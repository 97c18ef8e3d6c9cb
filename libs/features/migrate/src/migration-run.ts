import { sleep } from '@holdfast/io';
import type { Lock } from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';
import { type BatchProgress, runInBatches } from '@holdfast/transactions';
import { GovernedRecord, type RunState } from './governed-record.ts';
import { applyDefinition } from './definitions.ts';
import {
  countApplied,
  listUsedKeyspaces,
  type MigrationRecord,
  type StatementRecord,
  toStatementRecord,
} from './history.ts';
import type { MigrateOptions } from './migrate-options.ts';
import type { MigrationClient } from './migration-client.ts';
import type { Migration } from './migration-files.ts';
import { overtakenError } from './migration-lock.ts';
import { describeInFile } from './migration-text.ts';
import { listEntries, refuseDoubts, toState } from './plan.ts';
import type { History } from './records.ts';
import { findRestored, type KnownKeyspaces, remember } from './restores.ts';

/** The interval at which the build of an index or the validation of a schema is polled, in milliseconds. */
const POLL_MS = 250;
const FAILURE_CHARS_MAX = 1000;

/** The migration at which a run stands, with its record as it was last read or written. */
interface Current {
  readonly migration: Migration;
  readonly checkpoint: GovernedRecord;
  record: MigrationRecord;
}

/** Applies migrations under the lock. A checkpoint keeps a change of rows from being repeated, and the lock fences all other statements. */
export class MigrationRun {
  readonly #client: MigrationClient;
  readonly #migrations: readonly Migration[];
  readonly #history: History;
  readonly #lock: Lock;
  readonly #options: MigrateOptions;
  readonly #state: RunState;
  #known: KnownKeyspaces;

  /** @param history as it was read under the lock */
  constructor(
    client: MigrationClient,
    migrations: readonly Migration[],
    history: History,
    lock: Lock,
    options: MigrateOptions,
  ) {
    this.#client = client;
    this.#migrations = migrations;
    this.#history = history;
    this.#lock = lock;
    this.#options = options;
    this.#state = { ...history };
    this.#known = history.known;
  }

  async apply(due: readonly Migration[]): Promise<void> {
    for (const migration of due) await this.#applyOne(migration);
  }

  async #applyOne(migration: Migration): Promise<void> {
    const { version, file, steps } = migration;
    const checkpoint = new GovernedRecord(this.#client, this.#state, version);
    const stored = await checkpoint.read();
    const record = { version, statements: [], started_at: this.#now(), ...stored, file, failure: undefined };
    const current: Current = { migration, checkpoint, record };
    for (let position = countApplied(record); position < steps.length; position++) {
      const { action } = steps[position];
      const isLifecycle = action.kind === 'createKeyspace' || action.kind === 'dropKeyspace';
      await this.#watchKeyspaces(listUsedKeyspaces(action), isLifecycle ? action.keyspace : undefined);
      try {
        const changed = await (action.kind === 'change'
          ? this.#change(current, position)
          : this.#define(current, position));
        if (isLifecycle) await this.#watchKeyspaces([action.keyspace], action.keyspace);
        await this.#save(current, withStatement(current, position, { state: 'applied', changed }));
      } catch (cause) {
        if (!(cause instanceof HoldfastError)) throw cause;
        const error = locate(cause, current, position);
        // The caller needs the error of the statement, whatever becomes of its record.
        await this.#recordFailure(current, error).catch(() => undefined);
        throw error;
      }
      await this.#options.pace?.();
    }
    await this.#watchKeyspaces([]);
    const statements = current.record.statements.slice(0, steps.length);
    await this.#save(current, { ...current.record, statements, applied_at: this.#now() });
    this.#options.onCompleted?.(migration);
    this.#options.onEvent?.({ kind: 'applied', migration: toState(migration, current.record) });
  }

  /**
   * Stops the run if a restore has put a migration in doubt. Otherwise stores which keyspaces have these names, before anything can
   * depend on them.
   *
   * @param forgotten a keyspace that the run itself creates or drops, so that its next one is expected
   */
  async #watchKeyspaces(names: readonly string[], forgotten?: string): Promise<void> {
    this.#checkStop();
    const history = this.#history;
    const keyspaces = await this.#client.keyspaces.list();
    const restored = findRestored(this.#known, keyspaces);
    if ([...restored].some((name) => !history.restored.has(name)))
      refuseDoubts(listEntries(this.#migrations, { ...history, restored }).map(({ state }) => state));
    this.#state.keyspaces = keyspaces;
    const kept = forgotten === undefined ? this.#known : { ...this.#known, [forgotten]: undefined };
    const known = remember(kept, [history.keyspace, ...names], keyspaces);
    if (JSON.stringify(known) === JSON.stringify(this.#known)) return;
    if (!(await history.knownRow.save(known))) throw overtakenError();
    this.#known = known;
  }

  async #change(current: Current, position: number): Promise<number> {
    const { clock, random, pace, onEvent } = this.#options;
    const { migration, checkpoint } = current;
    const step = migration.steps[position];
    const following = migration.steps.slice(position + 1).map(({ digest }) => digest);
    const toRow = (progress: BatchProgress): MigrationRecord =>
      withStatement(current, position, { state: 'begun', progress, following });
    const { changed } = await runInBatches({
      client: this.#client,
      clock,
      random,
      text: step.text,
      parameters: [],
      checkpoint,
      readProgress: (record) => {
        if (countApplied(record) !== position) throw overtakenError();
        if (record !== undefined) current.record = { ...current.record, statements: record.statements };
        const { digest, progress } = record?.statements.at(position) ?? {};
        // An edited statement can have other fields, so it is bound again.
        return digest === step.digest ? progress : progress && { ...progress, pinned: undefined };
      },
      toRow,
      checkStop: () => this.#checkStop(),
      beforeCommit: () => this.#watchKeyspaces([]),
      betweenBatches: pace,
      onProgress: (progress) => {
        current.record = toRow(progress);
        if (progress.next !== null)
          onEvent?.({ kind: 'progress', migration: toState(migration, current.record) });
      },
    });
    return changed;
  }

  async #define(current: Current, position: number): Promise<undefined> {
    const step = current.migration.steps[position];
    const isRepeated = current.record.statements.at(position)?.digest === step.digest;
    await this.#save(current, withStatement(current, position, { state: 'begun' }));
    const betweenPages = async (): Promise<void> => {
      await this.#options.pace?.();
      this.#checkStop();
    };
    const pause = (): Promise<void> => sleep(this.#options.clock, POLL_MS).then(betweenPages);
    const fenced = { fence: this.#lock };
    try {
      await applyDefinition(step, { client: this.#client, fenced, isRepeated, pause, betweenPages });
    } catch (error) {
      // Otherwise the next run would take the missing index of a mistyped DROP for its own work.
      if (!isRepeated && error instanceof HoldfastError && error.outcome === 'not_applied')
        await this.#save(current, {
          ...current.record,
          statements: current.record.statements.slice(0, position),
        });
      throw error;
    }
    return undefined;
  }

  /** An interruption is no failure, and its run may no longer have the lock. */
  async #recordFailure({ checkpoint, record }: Current, error: HoldfastError): Promise<void> {
    if (error.retryable || error.code === 'HF_CANCELLED' || error.code === 'HF_LOCK_NOT_HELD') return;
    this.#checkStop();
    // A batch whose response was lost may have advanced the row.
    const stored = (await checkpoint.read()) ?? record;
    await checkpoint.save({ ...stored, failure: error.message.slice(0, FAILURE_CHARS_MAX) });
  }

  async #save(current: Current, record: MigrationRecord): Promise<void> {
    if (!(await current.checkpoint.save(record))) throw overtakenError();
    current.record = record;
  }

  #checkStop(): void {
    const { signal } = this.#options;
    if (signal?.aborted === true)
      throw new HoldfastError('HF_CANCELLED', { outcome: 'unknown', cause: signal.reason });
    if (this.#lock.signal.aborted) throw overtakenError();
  }

  #now(): string {
    return new Date(this.#options.clock.wallMs()).toISOString();
  }
}

/** The record in which the statement at this position is the last that has begun. */
function withStatement(
  { migration, record }: Current,
  position: number,
  status: Pick<StatementRecord, 'state' | 'progress' | 'changed' | 'following'>,
): MigrationRecord {
  const statement = { ...toStatementRecord(migration.steps[position], status.state), ...status };
  return { ...record, statements: [...record.statements.slice(0, position), statement] };
}

function locate(cause: HoldfastError, { migration, record }: Current, position: number): HoldfastError {
  const { code, outcome, retryable } = cause;
  const progress = record.statements.at(position)?.progress;
  const rows = progress === undefined ? '' : `; it has changed ${progress.changed} rows so far`;
  const located = describeInFile(migration.file, migration.steps[position], cause.detail ?? cause.info.title);
  const detail = `${located}${rows}. The next run continues at this statement`;
  return new HoldfastError(code, { detail, outcome, retryable, cause });
}
