/** What restores of keyspaces have done to applied migrations (ADR 0159). */
import type { KeyspaceInfo } from '@holdfast/client';
import { judgeStatements, type Statement, type StatementState } from './data-flow.ts';
import {
  type Effect,
  isComplete,
  listRecorded,
  type MigrationRecord,
  type RewoundStatement,
} from './history.ts';
import { STATEMENTS_MAX } from './migration-files.ts';

/** `split`: some statements were undone completely, and the others not at all. `mixed`: it is not safe to repeat them. */
export type Impact = 'intact' | 'undone' | 'split' | 'mixed';

/** A record, and what restores have done to its migration. */
export interface Assessment {
  readonly record: MigrationRecord;
  readonly impact: Impact;
  /** Nothing of it is left, even if it is not safe to repeat, so its file can be edited or removed. */
  readonly isUndone: boolean;
  /** The positions of the statements that restores have touched. */
  readonly touched: readonly number[];
  /** The earlier runs of statements whose effects a restore may have brought back. */
  readonly revived: readonly RewoundStatement[];
  /** The keyspaces that are gone or have later changes, so that a repetition would be wrong. */
  readonly obstacles: readonly string[];
}

type Restores = NonNullable<KeyspaceInfo['restores']>;

/** Fills in the last revision of a statement, which a record could not contain when it was written. */
export function stamp(record: MigrationRecord, revision: number): MigrationRecord {
  const statements = record.statements.map((one) => one && { ...one, last: one.last ?? revision });
  return { ...record, statements };
}

/**
 * The keyspaces that were restored to a state about which the records say nothing: one of another cluster, or from a time that the
 * records have lost in a rollback of their own. Any migration may or may not have been applied to such a state.
 *
 * @param own the name of the keyspace of the records
 * @returns for each, the revision of the last such restore
 */
export function findUnrecordedStates(
  restores: ReadonlyMap<string, Restores>,
  own: string,
): ReadonlyMap<string, number> {
  const ofRecords = restores.get(own) ?? [];
  const isUnrecorded = ({ after, foreign }: Restores[number]): boolean =>
    foreign === true
      ? !ofRecords.some((one) => one.foreign === true && after <= one.after)
      : ofRecords.some((one) => one.whole && one.after < after && after <= one.until);
  return new Map(
    [...restores].flatMap(([name, all]) =>
      all.filter(isUnrecorded).map(({ until }) => [name, until] as const),
    ),
  );
}

/**
 * The keyspaces that can have the effects of runs which the records have lost in a restore. Only a later rollback to the same or an
 * earlier moment excludes that: between two rollbacks in the other order, a starting service can have migrated the keyspace again.
 *
 * @param own the name of the keyspace of the records
 * @returns for each keyspace, the revision of the last such restore of the records
 */
export function findAheadOfRecords(
  restores: ReadonlyMap<string, Restores>,
  own: string,
): ReadonlyMap<string, number> {
  const covers = (ofData: Restores[number], ofRecords: Restores[number]): boolean =>
    ofData.whole && ofData.after <= ofRecords.after && ofData.until >= ofRecords.until;
  return new Map(
    [...restores].flatMap(([name, all]) =>
      (restores.get(own) ?? [])
        .filter((ofRecords) => !all.some((ofData) => covers(ofData, ofRecords)))
        .map(({ until }) => [name, until] as const),
    ),
  );
}

/**
 * Compares the revisions of each statement with the restores of the keyspaces that it has written and read. A repetition is safe only
 * if its result is that of running all files once, in order, on the restored data.
 *
 * @param records with all revisions filled in
 * @param restores by the names of the keyspaces
 * @param unrecorded see {@link findUnrecordedStates}
 */
export function assess(
  records: readonly MigrationRecord[],
  restores: ReadonlyMap<string, Restores>,
  unrecorded: ReadonlyMap<string, number>,
): readonly Assessment[] {
  const judgeIn = (record: MigrationRecord, effect: Effect): StatementState => {
    const accepted = Math.max(record.accepted ?? 0, effect.resumed ?? 0);
    if ((unrecorded.get(effect.keyspace) ?? 0) > Math.max(accepted, effect.first ?? 0)) return 'mixed';
    return judge(
      effect,
      (restores.get(effect.keyspace) ?? []).filter(({ until }) => until > accepted),
    );
  };
  const isRevived = (record: MigrationRecord, statement: RewoundStatement): boolean =>
    (restores.get(statement.keyspace) ?? []).some(
      ({ after, until }) => after <= statement.at && until > Math.max(statement.at, record.accepted ?? 0),
    ) && judgeIn(record, statement) !== 'undone';
  const statements = records.flatMap((record) =>
    listRecorded(record).map(([, effect]): Statement => ({
      effect,
      isInPartialMigration: record.applied_at === undefined && isComplete(effect),
      judge: (keyspace, one) => judgeIn(record, { ...one, keyspace }),
    })),
  );
  const all = judgeStatements(statements, (name) => restores.has(name));
  let next = 0;
  return records.map((record) => {
    const positions = listRecorded(record).map(([position]) => position);
    const verdicts = all.slice(next, (next += positions.length));
    const touched = positions.filter((_, i) => verdicts[i].state !== 'intact');
    const revived = (record.rewound ?? []).filter((statement) => isRevived(record, statement));
    const isUndone = revived.length === 0 && verdicts.every(({ state }) => state === 'undone');
    const obstacles = [...new Set(verdicts.flatMap((one) => one.obstacles))];
    const facts = { record, isUndone, touched, revived, obstacles };
    if (revived.length > 0 || verdicts.some(({ isDoubtful }) => isDoubtful))
      return { ...facts, impact: 'mixed' };
    if (touched.length === 0) return { ...facts, impact: 'intact' };
    return { ...facts, impact: isUndone ? 'undone' : 'split' };
  });
}

function judge(
  { kind, first = 0, last = Number.POSITIVE_INFINITY }: Effect,
  restores: Restores,
): StatementState {
  const overlapping = restores.filter(
    ({ after, until, whole }) => after < last && first <= until && (whole || kind === 'change'),
  );
  if (overlapping.length === 0) return 'intact';
  const rollback = overlapping.findLast(({ after, until, whole }) => whole && after < first && last <= until);
  // Whoever has restored a dropped keyspace does not expect the next deployment to drop it again.
  if (rollback === undefined || kind === 'dropKeyspace') return 'mixed';
  const bringsRowsBack = ({ after, until }: Restores[number]): boolean =>
    until > rollback.until && (after === 0 || (first <= after && after <= rollback.until));
  return kind === 'change' && restores.some(bringsRowsBack) ? 'mixed' : 'undone';
}

/** The record in which the statements that restores have touched are pending again. @param at the current revision */
export function rewind({ record, impact, touched, revived }: Assessment, at: number): MigrationRecord {
  if (impact === 'intact') return record;
  const earlier = (record.rewound ?? []).map((one) => (revived.includes(one) ? { ...one, at } : one));
  const added = touched.map((position) => {
    const {
      state: _state,
      progress: _progress,
      following: _following,
      ...statement
    } = record.statements[position]!;
    return { ...statement, position, at };
  });
  return {
    ...record,
    statements: record.statements.map((one, position) => (touched.includes(position) ? null : one)),
    rewound: [...earlier, ...added].slice(-STATEMENTS_MAX),
    applied_at: undefined,
  };
}
