/** The dependencies between the statements of all migrations, which decide what can be repeated after a restore (ADR 0159). */
import type { Effect } from './history.ts';

/** `mixed`: a part of its effect is left, or that is unknown. */
export type StatementState = 'intact' | 'undone' | 'mixed';

/** A statement that has run. */
export interface Statement {
  readonly effect: Effect;
  /** It is complete, but its migration is not, so the remaining statements rely on its result. */
  readonly isInPartialMigration: boolean;
  /** What the restores of a keyspace have done to the time of an effect, unless an operator has accepted them for this statement. */
  judge(keyspace: string, effect: Effect): StatementState;
}

/** Whether a statement needs to run again, and whether it can. */
export interface Verdict {
  readonly state: StatementState;
  /** A repetition is not proven to have the result of one run of all statements, in order, on the restored data. */
  readonly isDoubtful: boolean;
  /** The keyspaces because of which a repetition would be wrong: they are gone, or have the changes of later statements. */
  readonly obstacles: readonly string[];
}

/** An existing keyspace, or a deleted one from its creation to its end. A name can have passed through several deleted ones. */
interface Keyspace {
  readonly name: string;
  readonly creation: Effect | undefined;
  readonly exists: boolean;
  /** A migration has deleted it. */
  isDropped: boolean;
  readonly users: Access[];
}

interface Access extends Statement {
  readonly target: Keyspace;
  readonly sources: readonly Keyspace[];
}

/**
 * Judges each statement. Two statements conflict if one writes a keyspace that the other uses, and must then take effect in order.
 *
 * @param statements in the order of the files
 */
export function judgeStatements(
  statements: readonly Statement[],
  exists: (name: string) => boolean,
): readonly Verdict[] {
  const accesses = resolveNames(statements, exists);
  const targets = [...new Set(accesses.map(({ target }) => target))];
  const rebuilt = new Set(targets.filter((one) => needsRebuilding(one, targets)));
  const states = accesses.map((access): StatementState => {
    const { effect, target, sources } = access;
    const state = access.judge(target.name, effect);
    if (state !== 'intact') return state;
    if (rebuilt.has(target)) return 'undone';
    // A copy that outlasts the state of its source lacks the rows that the restore has brought back.
    return sources.every(({ name }) => access.judge(name, effect) === 'intact') ? 'intact' : 'mixed';
  });

  const [remaining, remainingRows, inDoubt] = [new Conflicts(), new Conflicts(), new Conflicts()];
  const verdicts: Verdict[] = [];
  for (const [i, access] of [...accesses.entries()].reverse()) {
    const state = states[i];
    const gone = [access.target, ...access.sources].filter((one) => !one.exists && !rebuilt.has(one));
    const obstacles = [...gone, ...remainingRows.find(access)].map(({ name }) => name);
    // Nothing tells whether an operator has deleted a keyspace as a part of the rollback, by accident, or for good.
    const isDeletedByHand = !access.target.exists && !access.target.isDropped;
    verdicts.push({
      state,
      obstacles,
      isDoubtful: state === 'mixed' || isDeletedByHand || gone.length + remaining.find(access).length > 0,
    });
    if (state !== 'undone') remaining.add(access);
    if (state === 'intact' && ['change', 'dropKeyspace'].includes(access.effect.kind))
      remainingRows.add(access);
  }
  // If a copy is not repeated, the deletion of its source must not be repeated without a decision either.
  return verdicts.reverse().map((verdict, i) => {
    if (verdict.state === 'intact') return { state: 'intact', isDoubtful: false, obstacles: [] };
    const isDoubtful = verdict.isDoubtful || inDoubt.find(accesses[i]).length > 0;
    if (isDoubtful) inDoubt.add(accesses[i]);
    return { ...verdict, isDoubtful };
  });
}

function resolveNames(
  statements: readonly Statement[],
  exists: (name: string) => boolean,
): readonly Access[] {
  const keyspaces = new Map<string, Keyspace>();
  const resolve = (name: string, creation?: Effect): Keyspace => {
    const keyspace = keyspaces.get(name) ?? {
      name,
      creation,
      exists: exists(name),
      isDropped: false,
      users: [],
    };
    keyspaces.set(name, keyspace);
    return keyspace;
  };
  return statements.map((statement) => {
    const { kind, keyspace: name, sources: read = [] } = statement.effect;
    const target = resolve(name, kind === 'createKeyspace' ? statement.effect : undefined);
    const sources = read.map((one) => resolve(one));
    const access = { ...statement, target, sources };
    for (const { users } of [target, ...sources]) users.push(access);
    if (kind === 'dropKeyspace' && !target.exists) {
      target.isDropped = true;
      keyspaces.delete(name);
    }
    return access;
  });
}

/**
 * Whether a deleted keyspace was created after a moment to which another one has returned. If a migration has dropped it, only the
 * keyspaces count with which it has exchanged rows, because its result is in those. A migration that has not ended also needs the
 * keyspaces back that it has created.
 *
 * @param all the keyspaces that the migrations have written
 */
function needsRebuilding(keyspace: Keyspace, all: readonly Keyspace[]): boolean {
  const { exists, isDropped, creation, users } = keyspace;
  if (exists || creation === undefined) return false;
  const isFilled = users.some(({ target, effect }) => target === keyspace && effect.kind === 'change');
  // A source that only the application has filled would be empty.
  if (!isFilled && users.some(({ sources }) => sources.includes(keyspace))) return false;
  const isBefore = (user: Access, others: readonly Keyspace[]): boolean =>
    others.some(({ name }) => user.judge(name, creation) === 'undone');
  return (
    users.some((user) => isBefore(user, [user.target, ...user.sources])) ||
    (!isDropped && (users[0].isInPartialMigration || isBefore(users[0], all)))
  );
}

/** A set of statements. */
class Conflicts {
  /** For each keyspace, the targets of the statements that write it, or that read it, with all that those conflict with in turn. */
  readonly #ofWriters = new Map<Keyspace, ReadonlySet<Keyspace>>();
  readonly #ofReaders = new Map<Keyspace, ReadonlySet<Keyspace>>();

  add(access: Access): void {
    const affected = [access.target, ...this.find(access)];
    this.#ofWriters.set(access.target, new Set(affected));
    for (const source of access.sources)
      this.#ofReaders.set(source, new Set([...(this.#ofReaders.get(source) ?? []), ...affected]));
  }

  /** The targets of the statements that conflict with this one, directly or through others. */
  find({ target, sources }: Access): readonly Keyspace[] {
    const sets = [
      ...[target, ...sources].map((one) => this.#ofWriters.get(one)),
      this.#ofReaders.get(target),
    ];
    return sets.flatMap((set) => [...(set ?? [])]);
  }
}
