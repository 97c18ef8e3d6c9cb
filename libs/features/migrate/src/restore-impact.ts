/** What restores of keyspaces have done to applied migrations (ADR 0159). */
import type { KeyspaceInfo } from '@holdfast/client';
import { badRequest } from '@holdfast/wire';
import { judgeStatements, type Statement, type StatementState } from './data-flow.ts';
import type { Effect, MigrationRecord } from './history.ts';
import { STATEMENTS_MAX } from './migration-files.ts';

/** `split`: some statements were undone completely, and the others not at all. `mixed`: it is not safe to repeat them. */
export type Impact = 'intact' | 'undone' | 'split' | 'mixed';

/** A record, and what restores have done to its migration. */
export interface Assessment {
  readonly record: MigrationRecord;
  readonly impact: Impact;
  /** Nothing of it is left, even if it is not safe to repeat, so its file can be edited or removed. */
  readonly isUndone: boolean;
  /** The positions of the statements that no restore has touched. */
  readonly intact: readonly number[];
  /** The keyspaces that are gone or have later changes, so that a repetition would be wrong. */
  readonly obstacles: readonly string[];
}

type Restores = NonNullable<KeyspaceInfo['restores']>;

/** Fills in the revisions that a record could not contain when it was written. */
export function stamp(record: MigrationRecord, revision: number, earliest = revision): MigrationRecord {
  const effects = record.effects.map((one) => ({
    ...one,
    first: one.first ?? earliest,
    last: one.last ?? revision,
  }));
  return { ...record, effects };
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
  const judgeIn = ({ accepted = 0 }: MigrationRecord, effect: Effect) =>
    (unrecorded.get(effect.keyspace) ?? 0) > Math.max(accepted, effect.first ?? 0)
      ? 'mixed'
      : judge(
          effect,
          (restores.get(effect.keyspace) ?? []).filter(({ until }) => until > accepted),
        );
  const statements = records.flatMap((record) =>
    record.effects.map((effect): Statement => ({
      effect,
      judge: (keyspace, one) => judgeIn(record, { ...one, keyspace }),
    })),
  );
  const all = judgeStatements(statements, (name) => restores.has(name));
  let next = 0;
  return records.map((record) => {
    const { effects, earlier = [], kept = {} } = record;
    const verdicts = all.slice(next, (next += effects.length));
    const intact = [...effects.keys()].filter((i) => verdicts[i].state === 'intact');
    const obstacles = [...new Set(verdicts.flatMap((one) => one.obstacles))];
    if (intact.length === effects.length)
      return { record, impact: 'intact', isUndone: false, intact, obstacles };
    const affected = new Set(
      effects.filter((_, i) => verdicts[i].state !== 'intact').map(({ keyspace }) => keyspace),
    );
    const isRevived = earlier.some(
      (one) => affected.has(one.keyspace) && restores.has(one.keyspace) && judgeIn(record, one) !== 'undone',
    );
    const isUndone =
      !isRevived && verdicts.every(({ state }) => state === 'undone') && Object.keys(kept).length === 0;
    const isRepeatable = !isRevived && !verdicts.some(({ isDoubtful }) => isDoubtful);
    return {
      record,
      impact: isRepeatable ? (isUndone ? 'undone' : 'split') : 'mixed',
      isUndone,
      intact,
      obstacles,
    };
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

/** The record from which a run repeats the statements that restores have touched. */
export function rewind({ record, intact }: Assessment): MigrationRecord {
  const { version, file, started_at, done, effects, earlier = [] } = record;
  if (intact.includes(done.length) && record.begun?.progress !== undefined)
    throw badRequest(
      `${file} stands within a statement that was not undone, which would change rows twice: roll ${effects[done.length].keyspace} back too, or use --mark-applied`,
    );
  const ahead = Object.entries(record.kept ?? {}).filter(([i]) => Number(i) >= done.length);
  const kept = intact
    .filter((i) => i < done.length)
    .map((i) => [i, { digest: done[i], effect: effects[i] }] as const);
  return {
    version,
    file,
    started_at,
    done: [],
    effects: [],
    accepted: record.accepted,
    settled: record.settled,
    kept: Object.fromEntries([...ahead, ...kept]),
    earlier: [...earlier, ...effects.filter((_, i) => !intact.includes(i))].slice(-STATEMENTS_MAX),
  };
}
