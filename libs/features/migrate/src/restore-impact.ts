/** What restores of keyspaces have done to applied migrations (ADR 0159). */
import type { KeyspaceInfo } from '@holdfast/client';
import { badRequest } from '@holdfast/wire';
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
  const judged = records.map((record) => ({
    record,
    statements: listLasting(record.effects).map((one) => {
      const ofTarget = judgeIn(record, one);
      // A copy that outlasts the state of its source lacks the rows that the restore has brought back.
      const isOutdated =
        ofTarget === 'intact' &&
        one.sources.some((keyspace) => judgeIn(record, { ...one, keyspace }) !== 'intact');
      return { ...one, impact: isOutdated ? 'mixed' : ofTarget } as const;
    }),
  }));
  const overtaken = findOvertaken(judged.flatMap(({ statements }) => statements));
  return judged.map(({ record, statements }) => {
    const { effects, earlier = [], kept = {} } = record;
    const affected = statements.filter(({ impact }) => impact !== 'intact');
    if (affected.length === 0)
      return { record, impact: 'intact', isUndone: false, intact: [...effects.keys()] };
    const intact = statements.filter(({ impact }) => impact === 'intact').map(({ position }) => position);
    const isRevived = (one: Effect): boolean =>
      affected.some(({ keyspace }) => keyspace === one.keyspace) && judgeIn(record, one) !== 'undone';
    const areUndone = affected.every(({ impact }) => impact === 'undone') && !earlier.some(isRevived);
    const isRepeatable =
      areUndone &&
      affected.every((one) => !overtaken.has(one) && one.sources.every((name) => restores.has(name)));
    const isUndone = areUndone && intact.length === 0 && Object.keys(kept).length === 0;
    return { record, impact: isRepeatable ? (isUndone ? 'undone' : 'split') : 'mixed', isUndone, intact };
  });
}

/** A statement that has written to a keyspace which outlasts its migration. */
interface LastingEffect extends Effect {
  readonly position: number;
  /** Includes the keyspaces whose rows can have reached it through temporary ones. */
  readonly sources: readonly string[];
}

function listLasting(effects: readonly Effect[]): readonly LastingEffect[] {
  const names = new Set(effects.map(({ keyspace }) => keyspace));
  const temporary = new Map(
    [...names].filter((name) => isTemporary(name, effects)).map((name) => [name, new Set<string>()]),
  );
  return effects.flatMap((effect, position) => {
    const sources = (effect.sources ?? []).flatMap((name) => [...(temporary.get(name) ?? [name])]);
    for (const name of sources) temporary.get(effect.keyspace)?.add(name);
    return temporary.has(effect.keyspace) ? [] : { ...effect, position, sources };
  });
}

/** The statements that conflict with a later one which is still in effect: one of the two writes a keyspace that the other uses. */
function findOvertaken(
  statements: readonly (LastingEffect & { readonly impact: Impact })[],
): ReadonlySet<Effect> {
  const [written, read] = [new Set<string>(), new Set<string>()];
  const overtaken = new Set<Effect>();
  for (const statement of statements.toReversed()) {
    const { keyspace, sources, impact } = statement;
    if (read.has(keyspace) || [keyspace, ...sources].some((name) => written.has(name)))
      overtaken.add(statement);
    if (impact === 'undone') continue;
    written.add(keyspace);
    for (const name of sources) read.add(name);
  }
  return overtaken;
}

function judge(
  { kind, first = 0, last = Number.POSITIVE_INFINITY }: Effect,
  restores: Restores,
): Exclude<Impact, 'split'> {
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

/** A keyspace that a migration creates and drops leaves nothing to undo, and a repetition needs it again. */
function isTemporary(keyspace: string, effects: readonly Effect[]): boolean {
  const own = effects.filter((one) => one.keyspace === keyspace);
  return own[0].kind === 'createKeyspace' && own.at(-1)?.kind === 'dropKeyspace';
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
