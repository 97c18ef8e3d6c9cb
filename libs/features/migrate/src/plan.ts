import { badRequest, HoldfastError } from '@holdfast/wire';
import { type Effect, findPending, listUsedKeyspaces, type MigrationRecord } from './history.ts';
import type { Migration } from './migration-files.ts';
import type { Step } from './migration-step.ts';
import { type Assessment, rewind } from './restore-impact.ts';
import { type History, isInDoubt } from './records.ts';
import type { IfReplaced } from './batches.ts';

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
  /** `reapply` and `markApplied` hold only if no keyspace of the migrations or their records was restored after this revision. */
  readonly lastRestore?: number | undefined;
}

/** A migration that has to run, or to be marked as applied. */
export interface PlannedRun {
  readonly migration: Migration;
  /** Replaces the stored record before the run. */
  readonly record?: MigrationRecord | undefined;
  /** The revision of the stored record on which the plan rests; 0: there is none. */
  readonly revision: number;
  readonly isMarked?: boolean;
}

/** The numbers of the migrations that restores have undone completely. */
export function listUndone(assessments: readonly Assessment[]): ReadonlySet<number> {
  return new Set(assessments.filter(({ isUndone }) => isUndone).map(({ record }) => record.version));
}

/**
 * The migrations that have to run, in order.
 *
 * @param now in ISO 8601
 * @throws HoldfastError `HF_CONFLICT` if a restore has undone a part of one, and no decision covers it; as {@link findPending}
 */
export function planRuns(
  migrations: readonly Migration[],
  { assessments, revisions, restoredAt, undecided, keyspaces }: History,
  {
    acceptsEdit = false,
    ifReplaced,
    reapply = [],
    markApplied = [],
    to = Number.POSITIVE_INFINITY,
  }: Decisions,
  now: string,
): readonly PlannedRun[] {
  for (const number of [...reapply, ...markApplied]) {
    if (!migrations.some(({ version }) => version === number))
      throw badRequest(`there is no migration ${number}`);
    if (reapply.includes(number) && markApplied.includes(number))
      throw badRequest(`migration ${number} cannot be both applied again and marked as applied`);
  }
  // The statements that run again can have been corrected.
  const records = assessments.map((one) =>
    one.impact !== 'intact' && reapply.includes(one.record.version) ? rewind(one) : one.record,
  );
  const pending = findPending(migrations, records, acceptsEdit, listUndone(assessments));
  const byVersion = new Map(assessments.map((one) => [one.record.version, one]));
  const runs = migrations.flatMap((migration): PlannedRun | [] => {
    const { version, file } = migration;
    const found = byVersion.get(version);
    const run = { migration, revision: revisions.get(version) ?? 0 };
    const isIntact = found === undefined || found.impact === 'intact';
    if (isIntact && !pending.includes(migration)) return [];
    if (markApplied.includes(version))
      return { ...run, record: { ...toMarked(migration, found, now), accepted: restoredAt }, isMarked: true };
    if (found !== undefined && found.obstacles.length > 0)
      throw undecidedError(
        `${file}: a restore has affected this migration, and it cannot be repeated, because these keyspaces are gone or have later changes: ${found.obstacles.join(', ')}. Bring them to the moment of that restore too, or repair the data yourself and record the file as applied with --mark-applied ${[...markApplied, version].join()}`,
      );
    if (!isIntact) checkCorrection(migration, found, assessments);
    const doubtful = findDoubtfulStep(migration, found, undecided);
    if (doubtful !== undefined) {
      if (!reapply.includes(version))
        throw undecidedError(
          `${file}: after a restore, the records do not show whether ${doubtful.action.keyspace} has this migration already. Run it with --reapply ${[...reapply, version].join()}, or record it as applied with --mark-applied ${[...markApplied, version].join()}`,
        );
      const known = isIntact ? found?.record : rewind(found);
      const record = {
        version,
        started_at: now,
        done: [],
        effects: [],
        ...known,
        file,
        accepted: restoredAt,
      };
      return { ...run, record };
    }
    if (isIntact) return run;
    if (found.impact === 'undone' || reapply.includes(version))
      return { ...run, record: { ...rewind(found), file } };
    const { record, intact } = found;
    const isOnlyBegun = record.done.every((_, i) => intact.includes(i));
    if (ifReplaced !== undefined && isOnlyBegun)
      return { ...run, record: { ...record, accepted: restoredAt } };
    const touched = [...record.effects.keys()].filter((i) => !intact.includes(i));
    const places = touched.map((i) => `${i + 1} (${record.effects[i].keyspace})`).join(', ');
    const alternative = isOnlyBegun
      ? 'continue at the checkpoint with --if-replaced continue'
      : `record the whole file as applied with --mark-applied ${[...markApplied, version].join()}`;
    const verb =
      found.impact === 'split'
        ? 'has undone only these statements'
        : 'may have undone these statements or changed what they have read, and they are not known to be safe to repeat';
    throw undecidedError(
      `${file}: a restore ${verb}: ${places}. Bring all keyspaces of the file to the same moment, run these statements again with --reapply ${[...reapply, version].join()}, or ${alternative}`,
    );
  });
  const due = runs.filter(({ migration }) => migration.version <= to);
  if (restoredAt > 0) checkKeyspaces(due, byVersion, keyspaces);
  // Only the last decision ends the doubt, so that an interrupted run asks about the remaining migrations again.
  const last = runs.findLast(({ migration: { version } }) => [...reapply, ...markApplied].includes(version));
  return due.map((run) =>
    run === last && run.record !== undefined
      ? { ...run, record: { ...run.record, settled: restoredAt } }
      : run,
  );
}

/**
 * The assessment covers the statements that have run. A corrected file can use other keyspaces.
 *
 * @throws HoldfastError `HF_CONFLICT` if a new statement conflicts with a later one that is still in effect
 */
function checkCorrection(
  { file, version, steps }: Migration,
  { record }: Assessment,
  all: readonly Assessment[],
): void {
  const uses = (effect: Effect, name: string): boolean => listUsedKeyspaces(effect).includes(name);
  for (const [position, step] of steps.entries()) {
    if (step.digest === (record.done.at(position) ?? record.kept?.[position]?.digest)) continue;
    const added = toEffect(step);
    const later = all.find(({ record: { version: other, effects }, intact }) =>
      intact.some(
        (i) =>
          (other === version ? i > position : other > version) &&
          (uses(added, effects[i].keyspace) || uses(effects[i], added.keyspace)),
      ),
    );
    if (later !== undefined)
      throw undecidedError(
        `${file}:${step.line}: this statement shares a keyspace with a later one of ${later.record.file}, which is still in effect: roll that back too, or move the statement to a new migration`,
      );
  }
}

/**
 * Restored records can expect a keyspace that has been dropped since. A run must not find that out after it has cleared the target of a copy.
 *
 * @throws HoldfastError `HF_CONFLICT` if a statement would use a keyspace that does not exist by then
 */
function checkKeyspaces(
  runs: readonly PlannedRun[],
  byVersion: ReadonlyMap<number, Assessment>,
  keyspaces: History['keyspaces'],
): void {
  const existing = new Set(keyspaces.map(({ name }) => name));
  for (const { migration, record = byVersion.get(migration.version)?.record } of runs) {
    for (const [i, step] of migration.steps.entries()) {
      const { action, line } = step;
      if (i < (record?.done.length ?? 0) || record?.kept?.[i] !== undefined) continue;
      if (action.kind === 'createKeyspace') existing.add(action.keyspace);
      const isOptional = action.kind === 'dropKeyspace' && action.isConditional;
      const used = isOptional ? [] : listUsedKeyspaces(toEffect(step));
      const missing = used.find((name) => !existing.has(name));
      if (action.kind === 'dropKeyspace') existing.delete(action.keyspace);
      if (missing !== undefined)
        throw undecidedError(
          `${migration.file}:${line}: this statement uses ${missing}, which does not exist: restore that keyspace too, correct the file, or record it as applied with --mark-applied`,
        );
    }
  }
}

/** The first statement that has to run according to the records, although its keyspace may have its effect already. */
export function findDoubtfulStep(
  { steps }: Migration,
  found: Assessment | undefined,
  undecided: History['undecided'],
): Step | undefined {
  const { done = [] } = found?.record ?? {};
  return steps
    .slice(found?.isUndone === true ? 0 : done.length)
    .find(({ action }) => isInDoubt(undecided, action.keyspace, found?.record));
}

function undecidedError(detail: string): HoldfastError {
  return new HoldfastError('HF_CONFLICT', { detail, outcome: 'not_applied', retryable: false });
}

/** The effect of a statement, still without its revisions. */
export function toEffect({ action }: Step): Effect {
  const { kind, keyspace } = action;
  return {
    kind,
    keyspace,
    ...(action.kind === 'change' && action.sources.length > 0 && { sources: action.sources }),
  };
}

/**
 * The record for `--mark-applied`. The data can have been repaired at any time until now, so a later rollback to a moment in
 * between is reported.
 */
function toMarked(
  { version, file, steps }: Migration,
  found: Assessment | undefined,
  now: string,
): MigrationRecord {
  const effects = steps.map((step, i) => {
    const known = found?.record.effects.at(i);
    const isKept = known !== undefined && found?.intact.includes(i) === true && i < found.record.done.length;
    return isKept ? known : { ...toEffect(step), first: known?.first ?? 1 };
  });
  return {
    version,
    file,
    started_at: now,
    earlier: found?.record.earlier,
    settled: found?.record.settled,
    done: steps.map(({ digest }) => digest),
    effects,
  };
}
