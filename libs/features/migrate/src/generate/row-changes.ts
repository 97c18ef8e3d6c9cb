import type { Answers } from './answers.ts';
import { type FieldPath, findMember, isStrict, type Shape, type Shapes } from './schema-shape.ts';
import { formatField, formatName, formatSubject, formatValue } from './sql-text.ts';

const NULL: Shape = { type: 'null' };

type Member = readonly [path: readonly string[], shape: Shape];

/** A field with its old rule, and its new name within the same object. */
interface Rename {
  /** The path of that object, with the new names. */
  readonly parent: readonly string[];
  readonly from: string;
  readonly to: string;
  readonly shape: Shape;
}

/** The statements that bring rows from one schema to another. */
export interface RowChanges {
  /** The gaps for old defaults, and the renames of fields. They are not repeated. */
  readonly moves: string[];
  /** The gaps for values of another type. */
  readonly conversions: string[];
  /** They can run while the application writes, and can be repeated. */
  readonly defaults: string[];
  /** The gaps for fields without a default that can be trusted. */
  readonly values: string[];
  /** Those of the defaults and values that would change what the old version reads, and that the new version can do without. */
  readonly deferred: Set<string>;
  /** They run when the old version has stopped. */
  readonly removals: string[];
  /** The fields that the removals are for, with their rules. */
  readonly removed: Member[];
  /** An object precedes its fields. */
  readonly renamed: Rename[];
}

/** A comment that keeps `migrate` from running the file, until the user has replaced it. */
export function formatGap(task: string): string {
  return `-- holdfast:todo ${task.replaceAll(/\s/g, ' ')}`;
}

/**
 * Compares two schemas field by field, and also within nested objects. A change without one obvious statement becomes a gap.
 *
 * @param isDerived a model has code that can find another value for a missing field, so every backfill is a gap
 */
export function listRowChanges(
  keyspace: string,
  schemas: readonly [old: Shape, next: Shape],
  shapes: Shapes,
  answers: Answers,
  isDerived: boolean,
): RowChanges {
  const changes: RowChanges = {
    moves: [],
    conversions: [],
    defaults: [],
    values: [],
    deferred: new Set(),
    removals: [],
    removed: [],
    renamed: [],
  };
  const table = formatName(keyspace);
  const field = (path: readonly string[]): string => formatField(keyspace, path);
  const subject = (path: FieldPath): string => formatSubject(keyspace, path);
  const formatRemoval = (path: readonly string[]): string =>
    `REMOVE ${field(path)} WHERE ${field(path)} IS NOT MISSING;`;
  const losesNull = (old: Shape, next: Shape): boolean =>
    shapes.includes(old, NULL) && !shapes.includes(next, NULL);

  /** @param oldPath differs from `path` within a renamed object */
  function compare(old: Shape, next: Shape, path: readonly string[], oldPath: readonly string[]): void {
    const [a, b] = [old, next].map((shape) => shapes.findOnlyObject(shape));
    // No statement is known to satisfy a rule that only a comment describes, such as the input of a pipe.
    const hasFields =
      a?.properties !== undefined && b?.properties !== undefined && (!('$comment' in b) || isStrict(b));
    const [oldRest, nextRest] = [old, next].map((shape): Shape =>
      hasFields ? { anyOf: shapes.listChoices(shape).map(withoutFields) } : shape,
    );
    if (hasFields) compareFields(a, b, path, oldPath);
    // No statement reaches the fields within an array, a record or a union, so they can be dropped, but not renamed.
    for (const lost of shapes.listLostFields(oldRest, nextRest)) answers.ask(subject([...path, ...lost]));
    if (!shapes.includes(nextRest, oldRest))
      changes.conversions.push(
        formatGap(
          `Convert the values of ${subject(path)} that the new model does not accept or would read differently, ${losesNull(old, next) ? 'such as null' : 'if there can be any'}.`,
        ),
      );
  }

  function compareFields(a: Shape, b: Shape, parent: readonly string[], oldParent: readonly string[]): void {
    const [before, after] = [a, b].map(({ properties = {} }) => new Map(Object.entries(properties)));
    const [wasRequired, isRequired] = [a, b].map(({ required }) => new Set(required));
    const within = parent.length === 0 ? '' : ` AND TYPE(${field(parent)}) = 'object'`;
    const added = new Set([...after.keys()].filter((name) => !before.has(name)));
    const sources = new Map<string, string>();
    for (const [name, old] of before) {
      if (after.has(name)) continue;
      const path = [...parent, name];
      const target = answers.ask(subject(path), shapes.isRepeated(schemas[0], oldParent) ? [] : [...added]);
      if (target !== undefined && added.delete(target)) {
        sources.set(target, name);
        changes.renamed.push({ parent, from: name, to: target, shape: old });
        changes.moves.push(
          `UPDATE ${table} SET ${field([...parent, target])} = ${field(path)} ${formatRemoval(path)}`,
        );
      } else {
        changes.removed.push([path, old]);
        changes.removals.push(`UPDATE ${table} ${formatRemoval(path)}`);
      }
    }
    for (const [name, shape] of after) {
      const [path, source] = [[...parent, name], sources.get(name) ?? name];
      const old = findMember(a, source);
      const fill = (value: string): string =>
        `UPDATE ${table} SET ${field(path)} = ${value} WHERE ${field(path)} IS MISSING${within};`;
      const suggest = (task: string, value: unknown): string => {
        const text = formatValue(value);
        const caveat = isDerived ? `If code of a model derives ${subject(path)}, store its result. ` : '';
        // A gap is one line, in which other white space than spaces would be lost.
        return formatGap(`${caveat}${task}: ${fill(/[^\S ]/.test(text) ? '…' : text)}`);
      };
      const hasOtherDefault = shapes.changesDefault(a, source, shape);
      // Nothing shows that the new model reads the old default, or reads it as the same value. It refuses a null that it has lost.
      if (
        hasOtherDefault &&
        old?.['default'] !== undefined &&
        !(old['default'] === null && losesNull(old, shape))
      ) {
        const task = `The default of ${subject(path)} changes. To keep the old one in the rows without that field, if the new model accepts it`;
        changes.moves.push(suggest(task, old['default']));
      }
      const gaps = changes.values.length;
      if (old !== undefined) compare(old, shape, path, [...oldParent, source]);
      const becomesRequired = isRequired.has(name) && !wasRequired.has(source);
      const value = shape['default'];
      // A query does not know the defaults of a model, so it would overlook the rows without an optional field.
      const hasNewDefault = (added.has(name) || hasOtherDefault) && (value ?? null) !== null;
      if (!becomesRequired && !hasNewDefault) continue;
      // The default of an object would give a value to its fields too, and so hide the rows that their gaps have missed.
      if (value === undefined || changes.values.length > gaps) {
        changes.values.push(formatGap(`Give ${subject(path)} a value: ${fill('…')}`));
        continue;
      }
      const line = isDerived ? suggest('Otherwise, store the default', value) : fill(formatValue(value));
      (isDerived ? changes.values : changes.defaults).push(line);
      // A model can also have a rule for the fields that it does not name.
      if (!added.has(name) || (old !== undefined && !shapes.includes(old, shape))) changes.deferred.add(line);
    }
  }

  compare(...schemas, [], []);
  return changes;
}

function withoutFields(choice: Shape): Shape {
  const { properties = {}, required = [], ...rest } = choice;
  if (choice['type'] !== 'object') return choice;
  return { ...rest, properties: {}, required: required.filter((name) => !Object.hasOwn(properties, name)) };
}
