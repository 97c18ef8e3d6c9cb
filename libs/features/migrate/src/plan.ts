import { badRequest, HoldfastError } from '@holdfast/wire';
import {
  checkFiles,
  type Effect,
  isComplete,
  listDue,
  listUsedKeyspaces,
  type MigrationRecord,
  newRecord,
  type StatementRecord,
  toEffect,
} from './history.ts';
import type { Migration } from './migration-files.ts';
import type { Step } from './migration-step.ts';
import { type Assessment, rewind } from './restore-impact.ts';
import { type History, isInDoubt, listReplaced } from './records.ts';
import { type BatchProgress, replacedError } from './batches.ts';

/** What to do with the checkpoint of a statement whose keyspace was created again or restored. */
export type IfReplaced = 'restart' | 'continue';

/** What an operator has decided about a run, and about migrations that cannot simply run. */
export interface Decisions {
  /** Apply no migration with a higher number. */
  readonly to?: number | undefined;
  /** Continue a statement that was edited after it had changed some of its rows. */
  readonly acceptsEdit?: boolean | undefined;
  /** For a statement whose keyspace was created again or restored after some of its batches. Default: the run fails. */
  readonly ifReplaced?: IfReplaced | undefined;
  /** The numbers of migrations that a restore has undone in part. The statements that it has touched run again. */
  readonly reapply?: readonly number[] | undefined;
  /** The numbers of migrations that are recorded as completely applied, without running any statement. */
  readonly markApplied?: readonly number[] | undefined;
  /** `reapply`, `markApplied` and `ifReplaced` hold only if no keyspace of the files or the records was restored after this revision. */
  readonly lastRestore?: number | undefined;
}

/** The work of a run. Once `writes` are stored, the records alone say what is left, so any later run can continue (ADR 0159). */
export interface Plan {
  /** The records that one transaction must store before any statement runs. */
  readonly writes: readonly MigrationRecord[];
  /** The migrations that those writes record as applied. */
  readonly marked: readonly Migration[];
  /** The migrations that have to run, in order. */
  readonly runs: readonly Migration[];
}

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

/**
 * The state of each file, and of each record without a file, by their numbers.
 *
 * @throws HoldfastError as {@link checkFiles}
 */
export function listStates(
  migrations: readonly Migration[],
  history: History,
  acceptsEdit: boolean,
): readonly MigrationState[] {
  const records = rewindAll(history);
  checkFiles(migrations, [...records.values()], acceptsEdit);
  const states = new Map<number, MigrationState>();
  for (const { version, file } of migrations)
    states.set(version, { version, file, state: 'pending', appliedAt: undefined, progress: undefined });
  for (const { record, impact, isUndone } of history.assessments) {
    const { version, file, applied_at: appliedAt, statements } = record;
    if (isUndone && (impact !== 'mixed' || !states.has(version))) continue;
    const recorded = appliedAt === undefined ? 'partial' : 'applied';
    const progress = statements.find((one) => one?.state === 'begun')?.progress;
    states.set(version, {
      version,
      file,
      state: impact === 'intact' ? recorded : 'inconsistent',
      appliedAt,
      progress,
    });
  }
  for (const migration of migrations) {
    const { version } = migration;
    if (
      (findDoubtfulStep(migration, records.get(version), history) ?? findReordering(migration, records)) !==
      undefined
    )
      states.set(version, { ...states.get(version)!, state: 'inconsistent' });
  }
  return [...states.values()].sort((a, b) => a.version - b.version);
}

/**
 * Decides about all migrations at once, including those beyond `to`.
 *
 * @param now in ISO 8601
 * @throws HoldfastError `HF_CONFLICT` if a restore has affected one, and no decision covers it; as {@link checkFiles}
 */
export function planRun(
  migrations: readonly Migration[],
  history: History,
  decisions: Decisions,
  now: string,
): Plan {
  const { acceptsEdit = false, reapply = [], markApplied = [], to = Number.POSITIVE_INFINITY } = decisions;
  const versions = new Set(migrations.map(({ version }) => version));
  for (const number of [...reapply, ...markApplied]) {
    if (!versions.has(number)) throw badRequest(`there is no migration ${number}`);
    if (reapply.includes(number) && markApplied.includes(number))
      throw badRequest(`migration ${number} cannot be both applied again and marked as applied`);
  }
  const assessments = new Map(history.assessments.map((one) => [one.record.version, one]));
  const records = rewindAll(history);
  checkFiles(migrations, [...records.values()], acceptsEdit);

  const open = migrations.filter(({ version }) => records.get(version)?.applied_at === undefined);
  const marked = open.filter(({ version }) => markApplied.includes(version));
  const runs = open.filter(({ version }) => version <= to && !markApplied.includes(version));
  const lastNamed = Math.max(...reapply, ...markApplied);
  for (const migration of open) {
    const { version } = migration;
    const rewound = records.get(version) ?? newRecord(migration, now);
    const found = assessments.get(version);
    const record = marked.includes(migration)
      ? toMarked(migration, rewound, history, now)
      : resume(decide(migration, rewound, found, history, decisions), history, decisions);
    // A file without a record would look as if it had been inserted before a later one that this plan records.
    if (records.has(version) || version <= lastNamed) records.set(version, record);
  }
  const hasDecision =
    marked.length > 0 ||
    open.some(({ version }) => reapply.includes(version) || decisions.ifReplaced !== undefined);
  if (runs.length === 0 && !hasDecision) return { writes: [], marked, runs };

  for (const { record, impact, isUndone, obstacles } of history.assessments) {
    if (versions.has(record.version) || impact === 'intact') continue;
    if (!isUndone)
      throw conflictError(
        `a restore has affected ${record.file}, which may be partly in effect, but its file is missing`,
      );
    // Its repetition must still be refused if the file returns.
    if (obstacles.length > 0) records.delete(record.version);
  }
  for (const migration of runs) {
    const reordering = findReordering(migration, records);
    if (reordering !== undefined) throw conflictError(reordering);
  }
  if (history.restoredAt > 0) checkKeyspaces(runs, records, history);
  // A record that a run continues is stored as it was judged, because the revision of its row can be that of a restore.
  const running = new Set(runs.map(({ version }) => version));
  const writes = [...records.values()].filter(
    (record) => running.has(record.version) || record !== assessments.get(record.version)?.record,
  );
  return { writes, marked, runs };
}

/** The records by their numbers, without the statements that restores have touched. Those can have been corrected in the files. */
function rewindAll({ assessments, revision }: History): Map<number, MigrationRecord> {
  return new Map(assessments.map((one) => [one.record.version, rewind(one, revision)]));
}

/** The record with which a migration runs. @throws HoldfastError `HF_CONFLICT` if it cannot run, or needs a decision */
function decide(
  migration: Migration,
  rewound: MigrationRecord,
  found: Assessment | undefined,
  history: History,
  { ifReplaced, reapply = [], markApplied = [] }: Decisions,
): MigrationRecord {
  const { version, file } = migration;
  const { restoredAt } = history;
  const reapplyOption = `--reapply ${[...reapply, version].join()}`;
  const markOption = `--mark-applied ${[...markApplied, version].join()}`;
  if (found !== undefined && found.obstacles.length > 0)
    throw conflictError(
      `${file}: a restore has affected this migration, and it cannot be repeated, because these keyspaces are gone or have later changes: ${found.obstacles.join(', ')}. Bring them to the moment of that restore too, or repair the data yourself and record the file as applied with ${markOption}`,
    );
  const hasLostCheckpoint =
    found?.impact === 'mixed' &&
    found.touched.some((i) => found.record.statements[i]?.progress !== undefined);
  if (hasLostCheckpoint && ifReplaced === 'continue')
    throw conflictError(
      `${file}: after a restore, its checkpoint no longer matches the rows, so --if-replaced continue would skip or repeat some. Roll back the records and then the keyspaces of the file to one backup, or run the statement for all rows with only ${reapplyOption}`,
    );
  const doubtful = findDoubtfulStep(migration, rewound, history);
  if (doubtful !== undefined) {
    if (reapply.includes(version)) return { ...rewound, accepted: restoredAt, settled: restoredAt };
    throw conflictError(
      `${file}: after a restore, the records do not show whether ${doubtful.action.keyspace} has this migration already. Roll that keyspace back to the moment of the records, run it with ${reapplyOption}, or record it as applied with ${markOption}`,
    );
  }
  if (found === undefined || found.impact === 'intact') return rewound;
  if (reapply.includes(version)) return { ...rewound, settled: restoredAt };
  if (found.impact === 'undone') return rewound;

  const { record, impact, touched, revived } = found;
  const affected = [
    ...touched.map((position) => ({ ...record.statements[position]!, position })),
    ...revived,
  ];
  const places = new Set(affected.map(({ position, keyspace }) => `${position + 1} (${keyspace})`));
  const problem =
    impact === 'split'
      ? 'a restore has undone only these statements'
      : 'keyspaces of these statements were restored or deleted, and they are not known to be safe to repeat';
  throw conflictError(
    `${file}: ${problem}: ${[...places].join(', ')}. Bring all keyspaces of the file to the same moment, run these statements again with ${reapplyOption}, or record the whole file as applied with ${markOption}`,
  );
}

/**
 * Binds the statements that have begun to the present keyspaces. Their revisions will then span restores, but only those that have
 * undone none of their work, because any other statement has been rewound.
 *
 * @throws HoldfastError `HF_CONFLICT` if a checkpoint is that of a replaced keyspace, and no decision covers it
 */
function resume(
  record: MigrationRecord,
  { keyspaces, restoredAt, revision }: History,
  { ifReplaced }: Decisions,
): MigrationRecord {
  const statements = record.statements.map((statement) => {
    if (statement?.state !== 'begun') return statement;
    const { progress, first = 0, resumed = first } = statement;
    const replaced = listReplaced(statement, keyspaces);
    if (replaced.length > 0 && ifReplaced === undefined)
      throw replacedError(replaced[0].name, `${record.file}: `);
    if (replaced.length === 0 && restoredAt <= resumed) return statement;
    const ids = { ...progress?.ids, ...Object.fromEntries(replaced.map(({ name, id }) => [name, id])) };
    const restarts = replaced.length > 0 && ifReplaced === 'restart';
    return {
      ...statement,
      last: revision,
      resumed: revision,
      progress: restarts ? undefined : progress && { ...progress, ids },
    };
  });
  return statements.every((one, i) => one === record.statements[i]) ? record : { ...record, statements };
}

/** Describes a due statement that would run after a later one with which it conflicts, if there is any. */
function findReordering(
  migration: Migration,
  records: ReadonlyMap<number, MigrationRecord>,
): string | undefined {
  const own = records.get(migration.version);
  if (own === undefined) return undefined;
  const uses = (effect: Effect, name: string): boolean => listUsedKeyspaces(effect).includes(name);
  for (const [position, step] of listDue(migration, own)) {
    const effect = toEffect(step);
    // A statement is rewound only if the flow of rows through all that had run by then allows its repetition.
    const judgedAt =
      own.rewound?.findLast((one) => one.position === position && one.digest === step.digest)?.at ?? 0;
    const conflicts = (later: StatementRecord | null): boolean =>
      later !== null &&
      later.state !== 'marked' &&
      later.first! > judgedAt &&
      (uses(effect, later.keyspace) || uses(later, effect.keyspace));
    for (const { version, file, statements } of records.values()) {
      if (
        version >= own.version &&
        statements.slice(version === own.version ? position + 1 : 0).some(conflicts)
      )
        return `${migration.file}:${step.line}: this statement shares a keyspace with a later one of ${file}, which is still in effect: roll that back too, or move the statement to a new migration`;
    }
  }
  return undefined;
}

/**
 * Restored records can expect a keyspace that has been dropped since. A run must not find that out after it has cleared the target of a copy.
 *
 * @throws HoldfastError `HF_CONFLICT` if a statement would use a keyspace that does not exist by then
 */
function checkKeyspaces(
  runs: readonly Migration[],
  records: ReadonlyMap<number, MigrationRecord>,
  { keyspaces }: History,
): void {
  const existing = new Set(keyspaces.map(({ name }) => name));
  for (const migration of runs) {
    const record = records.get(migration.version);
    for (const [position, step] of listDue(migration, record)) {
      const { action, line, digest } = step;
      if (action.kind === 'createKeyspace') existing.add(action.keyspace);
      const hasBegun = record?.statements.at(position)?.digest === digest;
      const isOptional = action.kind === 'dropKeyspace' && (action.isConditional || hasBegun);
      const used = isOptional ? [] : listUsedKeyspaces(toEffect(step));
      const missing = used.find((name) => !existing.has(name));
      if (action.kind === 'dropKeyspace') existing.delete(action.keyspace);
      if (missing !== undefined)
        throw conflictError(
          `${migration.file}:${line}: this statement uses ${missing}, which does not exist: restore that keyspace too, correct the file, or record it as applied with --mark-applied`,
        );
    }
  }
}

/** The first statement that has to run according to the record, although its keyspace may have its effect already. */
function findDoubtfulStep(
  migration: Migration,
  record: MigrationRecord | undefined,
  { undecided }: History,
): Step | undefined {
  return listDue(migration, record).find(([, { action }]) =>
    isInDoubt(undecided, action.keyspace, record),
  )?.[1];
}

/** An error that no retry resolves, because an operator has to act. */
function conflictError(detail: string): HoldfastError {
  return new HoldfastError('HF_CONFLICT', { detail, outcome: 'not_applied', retryable: false });
}

/**
 * The record for `--mark-applied`. The data can have been repaired at any time until now, so a later rollback to a moment in
 * between is reported.
 */
function toMarked(
  { steps }: Migration,
  record: MigrationRecord,
  { restoredAt, revision }: History,
  now: string,
): MigrationRecord {
  const statements = steps.map((step, position): StatementRecord => {
    const known = record.statements.at(position);
    if (isComplete(known)) return known!;
    const first = (known ?? record.rewound?.findLast((one) => one.position === position))?.first ?? 1;
    return { ...toEffect(step), digest: step.digest, state: 'marked', first, last: revision };
  });
  return { ...record, statements, accepted: restoredAt, settled: restoredAt, applied_at: now };
}
