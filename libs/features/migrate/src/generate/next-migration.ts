import { parseVerbatimJson } from '@holdfast/json';
import { badRequest } from '@holdfast/wire';
import { formatBase, type Schemas } from '../base-schemas.ts';
import { formatList } from '../name-list.ts';
import { Answers, type Decisions, type Question } from './answers.ts';
import { listUntypedTimes } from './field-types.ts';
import { listIndexChanges, type SchemaEffects } from './index-changes.ts';
import {
  DEFAULT_SETTINGS,
  EMPTY_KEYSPACE,
  type KeyspaceState,
  type KeyspaceStates,
  type SettingName,
  type Settings,
} from './keyspace-state.ts';
import { formatGap, listRowChanges } from './row-changes.ts';
import {
  addMember,
  derivesValues,
  type FieldPath,
  findUsedField,
  forbidBoth,
  type Shape,
  Shapes,
} from './schema-shape.ts';
import { formatName, formatSubject, formatValue, listIndexPaths } from './sql-text.ts';

/** A lower value of these settings can refuse writes. Their value 0 means no limit. */
const LIMITS: readonly SettingName[] = ['key_bytes_max', 'value_bytes_max', 'quota_bytes'];
const GAPS_HEADING =
  '-- The previous version of the application still runs during this migration, so store only values that it can read.';
const SECOND_HEADING = `-- holdfast:on-request
-- Apply this migration when no instance of the previous version of the application runs any more.`;

const RENAME_HEADING = `-- holdfast:on-request
-- This migration renames a field. Stop all instances of the application before it, and start the new version after the next one.
-- A row that already has the new field beside the old one violates the schema. Remove the new field there.`;

/** The three descriptions of an application's keyspaces. */
export interface Sides {
  readonly declared: KeyspaceStates;
  /** The result of all migration files. */
  readonly written: KeyspaceStates;
  /** Of the keyspaces that the other two name, those that exist. */
  readonly cluster: KeyspaceStates;
}

/** The options of {@link generateMigration}. */
export interface GenerateOptions extends Decisions {
  /** The name of the last migration, after whose number the new ones follow. */
  readonly lastFile?: string | undefined;
  /** The schemas that the existing migrations set, which the new ones name as their bases. */
  readonly schemas?: Schemas | undefined;
  /** The description in the names of the new files. Default: one that names the keyspaces. */
  readonly name?: string | undefined;
}

/** The result of a comparison. All is in agreement if it has neither obstacles nor differences. */
export interface Generated {
  /** Why no migration can be generated, in sentences. With any of them, all other members are empty. */
  readonly obstacles: readonly string[];
  /** What the declaration changes, in sentences. */
  readonly differences: readonly string[];
  /** The existing keyspaces that get another schema. */
  readonly revalidated: readonly string[];
  readonly questions: readonly Question[];
  /** The texts of the new files by their names. Empty while there are questions. */
  readonly files: Readonly<Record<string, string>>;
}

export const NOTHING_GENERATED: Generated = {
  obstacles: [],
  differences: [],
  revalidated: [],
  questions: [],
  files: {},
};

/**
 * The migrations that lead from the cluster to a declaration (ADR 0159). The first has what the running version of the application
 * tolerates, and the second, which is applied on request, has the rest. With a rename, the first is on request instead, so that a run
 * without that option fails, and no deployment continues. They do not depend on the rows, so they suit every cluster that has had the
 * same files.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for a decision that fits no question or an index on a removed field, and as {@link Shapes}
 */
export function generateMigration(
  { declared, written, cluster }: Sides,
  options: GenerateOptions = {},
): Generated {
  const shapes = new Shapes();
  const obstacles = [...written].flatMap(([name, state]) =>
    listDifferences(name, state, cluster.get(name), state.settings, shapes).map(
      (part) =>
        `The cluster differs from the files in ${part}. Undo that, or write a migration that makes the same change, with IF EXISTS for a drop.`,
    ),
  );
  if (obstacles.length > 0) return { ...NOTHING_GENERATED, obstacles };

  const draft = new Draft(shapes, new Answers(options), options.lastFile);
  const changed = new Map<string, readonly string[]>();
  for (const name of new Set([...declared.keys(), ...written.keys()])) {
    // The keyspace `default` cannot be dropped, so it only loses its parts.
    const after = declared.get(name) ?? (name === 'default' ? EMPTY_KEYSPACE : undefined);
    const before = cluster.get(name);
    // A setting that neither side mentions belongs to the operator.
    const named = { ...written.get(name)?.settings, ...after?.settings };
    const parts = listDifferences(name, written.has(name) ? before : undefined, after, named, shapes);
    if (parts.length === 0) continue;
    changed.set(name, parts);
    if (after === undefined) draft.drop(name);
    else draft.change(name, before, after, named, written.has(name));
  }
  const questions = draft.answers.finish();
  const names = [...changed.keys()];
  const verb = draft.answers.hasRenames
    ? 'rename_in'
    : names.some((name) => written.has(name))
      ? 'change'
      : 'create';
  const summary = `${verb}_${names.length <= 3 ? names.join('_') : 'keyspaces'}`.replaceAll(/\W/g, '_');
  return {
    obstacles,
    differences: [...changed.values()].flat().map((part) => `The declaration differs in ${part}.`),
    revalidated: draft.revalidated,
    questions,
    // A name that ends in one of these words would be taken for that of a down migration.
    files:
      questions.length > 0
        ? {}
        : draft.toFiles(
            (options.name ?? summary).replace(/(?<![a-z])(?:down|undo|rollback)$/i, '$&_migration'),
            new Map(options.schemas),
          ),
  };
}

/** Names the parts in which two states of a keyspace differ. */
function listDifferences(
  keyspace: string,
  a: KeyspaceState | undefined,
  b: KeyspaceState | undefined,
  named: Settings,
  shapes: Shapes,
): readonly string[] {
  if (a === undefined || b === undefined) return [`whether it has the keyspace ${keyspace}`];
  const indexes = [...new Set([...a.indexes.keys(), ...b.indexes.keys()])];
  return [
    ...listChangedSettings(a, b, named).map((name) => `the setting ${name} of ${keyspace}`),
    ...(shapes.isSame(a.schema, b.schema) ? [] : [`the schema of ${keyspace}`]),
    ...indexes
      .filter((name) => a.indexes.get(name) !== b.indexes.get(name))
      .map((name) => `the index ${name} of ${keyspace}`),
  ];
}

/** The replication is compared even if it is not named, because no operator can change it, and it decides what an application can do. */
function listChangedSettings(a: KeyspaceState, b: KeyspaceState, named: Settings): readonly SettingName[] {
  const names = Object.keys({ replication: undefined, ...named }) as SettingName[];
  return names.filter((name) => getSetting(a, name) !== getSetting(b, name));
}

function getSetting({ settings }: KeyspaceState, name: SettingName): string | number {
  return settings[name] ?? DEFAULT_SETTINGS[name];
}

/** A statement, a comment, or a schema to set; undefined drops it. The name of its file has the suffix. */
type Line = string | { readonly keyspace: string; readonly schema: unknown; readonly suffix?: string };

interface SchemaChange extends SchemaEffects {
  /** The dropped fields, and the old names of the renamed ones. */
  readonly lost: readonly FieldPath[];
}

/**
 * The statements of one migration. Each stage has those of all keyspaces, because the statement in a gap can read another keyspace, by
 * the new names of its fields. Whatever can fail because of the rows precedes the first removal, so that they can still be repaired.
 */
class Phase {
  /** Keyspaces, settings, and the drops of indexes. */
  readonly preparations: Line[] = [];
  readonly expansions: Line[] = [];
  readonly moves: Line[] = [];
  /** They precede the defaults, which already have the new form. */
  readonly conversions: Line[] = [];
  readonly defaults: Line[] = [];
  /** A missing value can be derived from all other fields. */
  readonly values: Line[] = [];
  readonly checks: Line[] = [];
  readonly builds: Line[] = [];
  readonly removals: Line[] = [];
  /** Rows may fit a lower limit only after the removals. */
  readonly limits: Line[] = [];

  get lines(): readonly Line[] {
    const changes = [this.moves, this.conversions, this.defaults, this.values].flat();
    return [
      this.preparations,
      this.expansions,
      changes,
      this.checks,
      this.builds,
      this.removals,
      this.limits,
    ].flat();
  }

  /** @param current the schemas before this migration, which it replaces with those after it */
  toFiles(
    number: string,
    name: string,
    heading: readonly string[],
    current: Schemas,
  ): Record<string, string> {
    const schemas: Record<string, string> = {};
    const changed = new Set(this.lines.flatMap((line) => (typeof line === 'string' ? [] : line.keyspace)));
    const bases = [...changed].map((keyspace) => formatBase(keyspace, current.get(keyspace)));
    const lines = this.lines.map((line) => {
      if (typeof line === 'string') return line;
      current.set(line.keyspace, JSON.stringify(line.schema));
      if (line.schema === undefined) return `ALTER KEYSPACE ${formatName(line.keyspace)} DROP SCHEMA;`;
      const file = `${number}_${line.keyspace}${line.suffix ?? ''}.json`;
      schemas[file] = `${JSON.stringify(line.schema, undefined, 2)}\n`;
      return `ALTER KEYSPACE ${formatName(line.keyspace)} SET SCHEMA FROM ${formatValue(file)};`;
    });
    return { [`${number}_${name}.sql`]: `${[...heading, ...bases, ...lines].join('\n')}\n`, ...schemas };
  }
}

/** The two migrations while they are written. */
class Draft {
  readonly answers: Answers;
  readonly revalidated: string[] = [];
  readonly #shapes: Shapes;
  readonly #lastNumber: string;
  readonly #first = new Phase();
  readonly #second = new Phase();

  constructor(shapes: Shapes, answers: Answers, lastFile = '') {
    this.#shapes = shapes;
    this.answers = answers;
    this.#lastNumber = /^\d+/.exec(lastFile)?.[0] ?? '0000';
  }

  drop(keyspace: string): void {
    this.answers.ask(formatName(keyspace));
    this.#second.removals.push(`DROP KEYSPACE ${formatName(keyspace)};`);
  }

  /** @param isWritten the files create it. Otherwise all of it is written, in statements that leave an existing keyspace as it is */
  change(
    keyspace: string,
    existing: KeyspaceState | undefined,
    after: KeyspaceState,
    named: Settings,
    isWritten: boolean,
  ): void {
    const [first, limits, table] = [this.#first.preparations, this.#second.limits, formatName(keyspace)];
    const before = existing ?? after;
    const assign = (state: KeyspaceState, names: readonly SettingName[]): string =>
      `(${names.map((name) => `${name} = ${formatValue(getSetting(state, name))}`).join(', ')})`;
    if (!isWritten) {
      const names = listChangedSettings(EMPTY_KEYSPACE, before, named);
      const settings = names.length === 0 ? '' : ` WITH ${assign(before, names)}`;
      first.push(`CREATE KEYSPACE ${existing ? 'IF NOT EXISTS ' : ''}${table}${settings};`);
    }
    for (const name of listChangedSettings(before, after, named)) {
      const [old, next] = [before, after].map((state) => Number(getSetting(state, name)) || Infinity);
      if (name === 'replication')
        first.push(
          formatGap(
            `A keyspace keeps its replication. Declare another one, and copy the rows of ${table} to it.`,
          ),
        );
      else
        (LIMITS.includes(name) && next < old ? limits : first).push(
          `ALTER KEYSPACE ${table} SET ${assign(after, [name])};`,
        );
    }

    const schema = this.#changeSchema(keyspace, before.schema, after.schema, isWritten);
    refuseStaleIndexes(keyspace, after, schema.lost);
    const indexes = listIndexChanges(keyspace, [before, after], schema, isWritten, this.answers);
    first.push(...indexes.drops);
    this.#first.builds.push(...indexes.first);
    this.#second.builds.push(...indexes.second);
  }

  toFiles(name: string, schemas: Schemas): Record<string, string> {
    const hasGaps = this.#first.conversions.length + this.#first.values.length > 0;
    const [first, second] = this.answers.hasRenames
      ? [[RENAME_HEADING], []]
      : [hasGaps ? [GAPS_HEADING] : [], [SECOND_HEADING]];
    const phases = [this.#first, this.#second].filter(({ lines }) => lines.length > 0);
    const files = phases.flatMap((phase, i) => {
      const number = String(Number(this.#lastNumber) + 1 + i).padStart(this.#lastNumber.length, '0');
      return Object.entries(
        phase.toFiles(
          number,
          i === 0 ? name : `finish_${name}`,
          phase === this.#first ? first : second,
          schemas,
        ),
      );
    });
    return Object.fromEntries(files);
  }

  #changeSchema(
    keyspace: string,
    old: string | undefined,
    next: string | undefined,
    isWritten: boolean,
  ): SchemaChange {
    const [shapes, first, second] = [this.#shapes, this.#first, this.#second];
    const nothing: SchemaChange = { schemas: [], moved: [], lost: [] };
    /** The gap for the times that a version would compare as text, and so get other answers without an error. */
    const listTimeGaps = (model: string | undefined, running: string | undefined): readonly string[] => {
      const isNext = model === next;
      const fields =
        isNext && this.answers.hasRenames ? [] : listUntypedTimes(keyspace, [model, running], shapes);
      const task = `Statements compare ${formatList(fields)} as text ${isNext ? 'until here' : 'from here on'}, unless they have a cast to timestamptz. Delete this comment to accept that.`;
      return fields.length === 0 ? [] : [formatGap(task)];
    };
    if (next === undefined) {
      if (old === undefined) return nothing;
      this.answers.ask(`schema:${formatName(keyspace)}`);
      first.expansions.push(...listTimeGaps(old, next), { keyspace, schema: undefined });
      return { ...nothing, schemas: [old, undefined] };
    }
    const final = { keyspace, schema: parseVerbatimJson(next) };
    if (shapes.isSame(old, next)) {
      if (!isWritten) first.expansions.push(final);
      return nothing;
    }
    this.revalidated.push(keyspace);
    if (old === undefined) {
      const task = `Convert the rows of ${formatName(keyspace)} that its first schema does not accept, if there can be any.`;
      second.conversions.push(formatGap(task));
      second.checks.push(...listTimeGaps(next, old), final);
      return { ...nothing, schemas: [undefined, undefined, next] };
    }
    const [a, b] = [shapes.parse(old), shapes.parse(next)];
    const { moves, conversions, defaults, values, deferred, removals, removed, renamed } = listRowChanges(
      keyspace,
      [a, b],
      shapes,
      this.answers,
      [old, next].some(derivesValues),
    );
    if (!this.answers.hasRenames) first.expansions.push(...listStrictGaps(keyspace, [a, b], shapes));
    const isWider = shapes.includes(b, a, true);
    // The second migration repeats the backfills for what the old version has written meanwhile. During a rename, it is stopped.
    for (const phase of this.answers.hasRenames ? [first] : [first, second]) {
      // The only gaps of a wider schema can be those of recursive parts, which the comparison of the whole has cleared.
      if (!isWider) phase.conversions.push(...conversions);
      const isDue = (line: string): boolean =>
        phase === second || this.answers.hasRenames || !deferred.has(line);
      phase.defaults.push(...defaults.filter(isDue));
      phase.values.push(...values.filter(isDue));
    }
    if (isWider) {
      first.expansions.push(...listTimeGaps(old, next), final);
      return { ...nothing, schemas: [old, next] };
    }

    const allowRemoved = (shape: Shape): Shape =>
      removed.reduce((own, member) => addMember(own, ...member), shape);
    const withNewNames = renamed.reduce(
      (own, { parent, to, shape }) => addMember(own, [...parent, to], shape),
      a,
    );
    // No row can have both names of a field, so a move never replaces a value.
    const between = renamed.reduce(
      (own, { parent, from, to, shape }) =>
        forbidBoth(addMember(own, [...parent, from], shape), parent, from, to),
      allowRemoved(shapes.widen(withNewNames, b)),
    );
    const [expanded, complete] = [between, allowRemoved(b)].map((shape) => shapes.format(shape));
    const running = JSON.stringify(expanded);
    const oldModel = renamed.length === 0 ? old : JSON.stringify(shapes.format(withNewNames));
    first.expansions.push(...listTimeGaps(oldModel, running), { keyspace, schema: expanded });
    first.moves.push(...moves);
    second.checks.push(...listTimeGaps(next, running));
    if (removals.length > 0 && conversions.length + values.length > 0)
      second.checks.push({ keyspace, schema: complete, suffix: '.complete' });
    (removals.length === 0 ? second.checks : second.removals).push(...removals, final);
    const moved = renamed.flatMap(({ from, to }) => [from, to]);
    const schemas = [old, running, removals.length === 0 ? next : JSON.stringify(complete)];
    return { schemas, moved, lost: shapes.listLostFields(withNewNames, b) };
  }
}

/** An index on a field that the model has lost would be empty, and a unique one would no longer refuse anything. */
function refuseStaleIndexes(keyspace: string, { indexes }: KeyspaceState, lost: readonly FieldPath[]): void {
  for (const [name, text] of lost.length === 0 ? [] : indexes) {
    const field = findUsedField(lost, listIndexPaths(text));
    if (field !== undefined)
      throw badRequest(
        `the index ${name} uses ${formatSubject(keyspace, field)}, which the model no longer has: change the index too, or remove it`,
      );
  }
}

/** The gap for the fields that one version writes, and that make a row unreadable for the other. */
function listStrictGaps(
  keyspace: string,
  [a, b]: readonly [Shape, Shape],
  shapes: Shapes,
): readonly string[] {
  const paths = [...shapes.listLostFields(b, a, true), ...shapes.listLostFields(a, b, true)];
  const fields = formatList([...new Set(paths.map((path) => formatSubject(keyspace, path)))]);
  const task = `A strict model cannot read rows with ${fields}, which only the other version has. First deploy a model that ignores unknown fields, or delete this comment and stop the application for the whole change.`;
  return paths.length === 0 ? [] : [formatGap(task)];
}
