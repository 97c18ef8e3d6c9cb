import type { Client, Lock } from '@holdfast/client';
import { assert, type Random } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { type BatchProgress, runInBatches } from './batches.ts';
import { Checkpoint } from './checkpoint.ts';
import { applyDefinition } from './definitions.ts';
import { type Effect, findPending, listUsedKeyspaces, type MigrationRecord } from './history.ts';
import type { Migration } from './migration-files.ts';
import type { Step } from './migration-step.ts';
import { type Decisions, findDoubtfulStep, listUndone, type PlannedRun, planRuns, toEffect } from './plan.ts';
import { findRestoredAfter, readRecords, RECORD_PREFIX } from './records.ts';
import { stamp } from './restore-impact.ts';

/** The default keyspace of the records and of the lock. */
export const MIGRATIONS_KEYSPACE = 'migrations';
const LOCK_NAME = 'migrate';
/** How long the lock outlasts a crash, and the interval at which a build or a validation is polled, in milliseconds. */
const LOCK_TTL_MS = 10_000;
const POLL_MS = 250;

/** One migration in the result of a dry run. */
export interface MigrationState {
  readonly version: number;
  readonly file: string;
  /** `partial`: it is running, or it has failed or was interrupted. `inconsistent`: after a restore, an operator must decide about it. */
  readonly state: 'pending' | 'partial' | 'applied' | 'inconsistent';
  readonly appliedAt: string | undefined;
  /** The progress of the statement at which a partial migration stands. */
  readonly progress: BatchProgress | undefined;
}

/** What a run reports to `onEvent`. */
export type MigrateEvent =
  /** Another process has the lock. */
  | { readonly kind: 'waiting' }
  | { readonly kind: 'marked'; readonly migration: Migration }
  | {
      readonly kind: 'progress';
      readonly migration: Migration;
      readonly step: Step;
      readonly progress: BatchProgress;
    }
  /** @param changed the rows that its statements have changed, as far as this run has completed them */
  | { readonly kind: 'applied'; readonly migration: Migration; readonly changed: number };

/** The settings of a run, with its clock and its randomness. */
export interface MigrateOptions extends Decisions {
  readonly sleep: (delayMs: number) => Promise<void>;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly random: Random;
  /** The keyspace of the records and the lock. It is created if needed. */
  readonly keyspace: string;
  /** Longest wait for the lock, in milliseconds. Default: no limit. */
  readonly waitMs?: number | undefined;
  readonly onEvent?: (event: MigrateEvent) => void;
}

/**
 * The state of each file, and of each record without a file, by their numbers. It changes nothing.
 *
 * @throws HoldfastError, also if {@link migrate} would refuse the files
 */
export async function listMigrations(
  client: Client,
  migrations: readonly Migration[],
  { keyspace, acceptsEdit = false }: Pick<MigrateOptions, 'keyspace' | 'acceptsEdit'>,
): Promise<readonly MigrationState[]> {
  const { assessments, undecided } = await readRecords(client, keyspace);
  findPending(
    migrations,
    assessments.map(({ record }) => record),
    acceptsEdit,
    listUndone(assessments),
  );
  const states = new Map<number, MigrationState>();
  for (const { version, file } of migrations)
    states.set(version, { version, file, state: 'pending', appliedAt: undefined, progress: undefined });
  for (const { record, impact, isUndone } of assessments) {
    if (impact === 'undone' || (isUndone && !states.has(record.version))) continue;
    const { version, file, applied_at: appliedAt, begun } = record;
    const recorded = appliedAt === undefined ? 'partial' : 'applied';
    states.set(version, {
      version,
      file,
      state: impact === 'intact' ? recorded : 'inconsistent',
      appliedAt,
      progress: begun?.progress,
    });
  }
  const byVersion = new Map(assessments.map((one) => [one.record.version, one]));
  for (const migration of migrations) {
    const { version } = migration;
    if (findDoubtfulStep(migration, byVersion.get(version), undecided) !== undefined)
      states.set(version, { ...states.get(version)!, state: 'inconsistent' });
  }
  return [...states.values()].sort((a, b) => a.version - b.version);
}

/**
 * Applies the migrations that are not complete, in order, and continues one that was interrupted. Concurrent calls wait for each other.
 *
 * @returns the number of migrations that this call has completed
 * @throws HoldfastError with the file and the line of the statement that has failed. The statements before it stay applied.
 */
export async function migrate(
  client: Client,
  migrations: readonly Migration[],
  options: MigrateOptions,
): Promise<number> {
  const { keyspace, waitMs, lastRestore, onEvent } = options;
  const effects = migrations.flatMap(({ steps }) => steps.map(toEffect));
  const used = new Set([keyspace, ...effects.flatMap(listUsedKeyspaces)]);
  const plan = async () => {
    const history = await readRecords(client, keyspace);
    const isOutdated =
      lastRestore !== undefined && findRestoredAfter(history.keyspaces, used, lastRestore) !== undefined;
    const decisions = isOutdated ? { ...options, reapply: [], markApplied: [] } : options;
    const pending = planRuns(migrations, history, decisions, new Date(options.wallMs()).toISOString());
    return { pending, restoredAt: history.restoredAt };
  };
  if ((await plan()).pending.length === 0) return 0;
  if ((await client.keyspaces.describe(keyspace)) === undefined) await client.keyspaces.create(keyspace);
  let lock = await client.tryLock(LOCK_NAME, { keyspace, ttlMs: LOCK_TTL_MS });
  if (lock === undefined) onEvent?.({ kind: 'waiting' });
  lock ??= await client.lock(LOCK_NAME, { keyspace, ttlMs: LOCK_TTL_MS, waitMs });
  try {
    const { pending, restoredAt } = await plan();
    const checkPlan = async (): Promise<void> => {
      const restored = findRestoredAfter(await client.keyspaces.list(), used, restoredAt);
      if (restored === undefined) return;
      const detail = `${restored} was restored during this run, which has stopped between two statements: run it again`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    };
    for (const planned of pending)
      await new MigrationRun(client, planned.migration, lock, options).run(planned, checkPlan);
    await checkPlan();
    return pending.length;
  } finally {
    // If the release fails, the lock expires.
    await lock.release().catch(() => undefined);
  }
}

/** One migration, under the lock. The checkpoint keeps a change of rows from being repeated, and the lock fences all other statements. */
class MigrationRun {
  readonly #client: Client;
  readonly #migration: Migration;
  readonly #lock: Lock;
  readonly #options: MigrateOptions;
  readonly #checkpoint: Checkpoint<MigrationRecord>;
  #record: MigrationRecord;

  constructor(client: Client, migration: Migration, lock: Lock, options: MigrateOptions) {
    const { version, file } = migration;
    this.#client = client;
    this.#migration = migration;
    this.#lock = lock;
    this.#options = options;
    this.#checkpoint = new Checkpoint(client, options.keyspace, RECORD_PREFIX + version);
    this.#record = { version, file, done: [], effects: [], started_at: this.#now() };
  }

  /** @param checkPlan throws if a restore has outdated the plan */
  async run(
    { record, revision, isMarked = false }: PlannedRun,
    checkPlan: () => Promise<void>,
  ): Promise<void> {
    const migration = this.#migration;
    this.#adopt(await this.#checkpoint.read());
    if (record !== undefined) {
      // A run that has lost the lock must not rewind what its successor has applied since.
      if (this.#checkpoint.revision !== revision) throw overtaken();
      await this.#replace(record);
    }
    let changed = 0;
    for (const step of migration.steps.slice(this.#record.done.length)) {
      await checkPlan();
      try {
        const kept = this.#record.kept?.[this.#record.done.length];
        if (kept === undefined && step.action.kind === 'change') changed += await this.#change(step);
        else if (kept === undefined) await this.#define(step);
        const { done, effects } = this.#record;
        await this.#save({
          done: [...done, step.digest],
          begun: undefined,
          effects: kept === undefined ? this.#extendEffects(step) : [...effects, kept.effect],
        });
      } catch (cause) {
        throw cause instanceof HoldfastError ? this.#locate(cause, step) : cause;
      }
    }
    assert(
      this.#record.done.length >= migration.steps.length,
      'a migration is applied only after all its statements',
    );
    await this.#save({ applied_at: this.#now(), begun: undefined, kept: undefined });
    this.#options.onEvent?.(
      isMarked ? { kind: 'marked', migration } : { kind: 'applied', migration, changed },
    );
  }

  async #change(step: Step): Promise<number> {
    const { sleep, random, onEvent, ifReplaced } = this.#options;
    const position = this.#record.done.length;
    const toRow = (progress: BatchProgress): MigrationRecord => ({
      ...this.#record,
      begun: { digest: step.digest, progress },
      effects: this.#extendEffects(step),
    });
    const { changed } = await runInBatches({
      client: this.#client,
      sleep,
      random,
      text: step.text,
      parameters: [],
      checkpoint: this.#checkpoint,
      readProgress: (record) => {
        if ((record?.done.length ?? 0) !== position) throw overtaken();
        this.#adopt(record);
        const { digest, progress } = record?.begun ?? {};
        // An edited statement can have other fields, so it is bound again.
        return digest === step.digest ? progress : progress && { ...progress, pinned: undefined };
      },
      toRow,
      ifReplaced,
      checkStop: () => this.#checkLock(),
      onProgress: (progress) => {
        this.#adopt(toRow(progress));
        onEvent?.({ kind: 'progress', migration: this.#migration, step, progress });
      },
    });
    return changed;
  }

  async #define(step: Step): Promise<void> {
    const isRepeated = this.#record.begun?.digest === step.digest;
    await this.#save({ begun: { digest: step.digest }, effects: this.#extendEffects(step) });
    const pause = async (): Promise<void> => {
      await this.#options.sleep(POLL_MS);
      this.#checkLock();
    };
    try {
      this.#checkLock();
      await applyDefinition(step, { client: this.#client, fence: this.#lock, isRepeated, pause });
    } catch (error) {
      // Otherwise the next run would take the missing index of a mistyped DROP for its own work.
      if (!isRepeated && error instanceof HoldfastError && error.outcome === 'not_applied')
        await this.#save({ begun: undefined, effects: this.#record.effects.slice(0, -1) });
      throw error;
    }
  }

  /** The effects for the next write of the record, up to which the current statement has then run. */
  #extendEffects(step: Step): readonly Effect[] {
    const { done, effects } = this.#record;
    return [...effects.slice(0, done.length), { ...toEffect(step), first: effects.at(done.length)?.first }];
  }

  /** @param record as the checkpoint has just read or written it */
  #adopt(record: MigrationRecord | undefined): void {
    if (record !== undefined) this.#record = stamp(record, this.#checkpoint.revision);
  }

  #save(change: Partial<MigrationRecord>): Promise<void> {
    return this.#replace({ ...this.#record, ...change });
  }

  async #replace(record: MigrationRecord): Promise<void> {
    const { revision } = this.#checkpoint;
    const isWritten = await this.#checkpoint.write(record).catch((error: unknown) => {
      if (!(error instanceof HoldfastError) || error.outcome === 'not_applied') throw error;
      return false;
    });
    if (!isWritten) {
      // The response can have been lost. If the write is still under way, either it or this one fails.
      const stored = JSON.stringify(await this.#checkpoint.read());
      const isSaved =
        stored === JSON.stringify(record) ||
        (this.#checkpoint.revision === revision && (await this.#checkpoint.write(record)));
      if (!isSaved) throw overtaken();
    }
    this.#adopt(record);
  }

  #checkLock(): void {
    if (this.#lock.signal.aborted) throw overtaken();
  }

  #locate(cause: HoldfastError, { line }: Step): HoldfastError {
    const { begun } = this.#record;
    const rows =
      begun?.progress === undefined ? '' : `; it has changed ${begun.progress.changed} rows so far`;
    const detail = `${this.#migration.file}:${line}: ${cause.detail ?? cause.message}${rows}. The next run continues at this statement`;
    return new HoldfastError(cause.code, {
      detail,
      outcome: cause.outcome,
      retryable: cause.retryable,
      cause,
    });
  }

  #now(): string {
    return new Date(this.#options.wallMs()).toISOString();
  }
}

function overtaken(): HoldfastError {
  return new HoldfastError('HF_LOCK_NOT_HELD', { detail: 'the lock of the migrations was lost' });
}
