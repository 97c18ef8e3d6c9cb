import { badRequest } from '@holdfast/wire';
import type { Answers } from './answers.ts';
import { findMember, type Shape, type Shapes } from './schema-shape.ts';
import { formatField, formatName, formatValue } from './sql-text.ts';

type Member = readonly [path: readonly string[], shape: Shape];

/** The statements that bring rows from one schema to another. */
export interface RowChanges {
  /** They can run while both versions of the application write, and can be repeated. */
  readonly backfills: string[];
  /** They run when the old version has stopped. */
  readonly removals: string[];
  /** The fields that the removals are for, with their rules. Some exist only between the two migrations. */
  readonly removed: Member[];
  /** The old names of renamed fields, which stay in the rows whose value would be lost, if the new schema does not forbid them. */
  readonly leftOver: (readonly string[])[];
  /** The names of the fields that become times, or cease to be. */
  readonly retyped: string[];
}

const GAP = 'holdfast:todo';

export function isGap(line: string): boolean {
  return line.startsWith(formatComment(GAP));
}

/** A comment that keeps `migrate` from running the file, until the user has replaced it. */
export function formatGap(task: string): string {
  return formatComment(`${GAP} ${task}`);
}

function formatComment(text: string): string {
  return `-- ${text.replaceAll(/\s/g, ' ')}`;
}

/**
 * Compares two schemas field by field, and also within nested objects. A change without one obvious statement becomes a gap.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for a renamed field that also needs a conversion
 */
export function listRowChanges(
  keyspace: string,
  schemas: readonly [old: Shape, next: Shape],
  shapes: Shapes,
  answers: Answers,
): RowChanges {
  const changes: RowChanges = { backfills: [], removals: [], removed: [], leftOver: [], retyped: [] };
  const table = formatName(keyspace);
  const field = (path: readonly string[]): string => formatField(keyspace, path);
  const subject = (path: readonly string[]): string => [keyspace, ...path].map(formatName).join('.');
  const gap = (task: string): number => changes.backfills.push(formatGap(task));
  const isTime = (shape: Shape): boolean => {
    const choices = shapes.listChoices(shape).filter(({ type }) => type !== 'null');
    return choices.length > 0 && choices.every(({ format }) => format === 'date' || format === 'date-time');
  };

  function remove(member: Member, condition = ''): void {
    const removed = field(member[0]);
    changes.removals.push(`UPDATE ${table} REMOVE ${removed} WHERE ${removed} IS NOT MISSING${condition};`);
    changes.removed.push(member);
  }

  /**
   * Both versions write until the second migration, so the old and the new field can differ either way. A third field keeps the value
   * that was copied, and shows which of them has changed. If both have, no rule can tell the later one, so the old field stays.
   */
  function copy(source: Member, path: readonly string[], spare: Member, isOptional: boolean): void {
    const [from, to, copied] = [source[0], path, spare[0]].map(field);
    // Unlike the values themselves, these objects can be compared if a value is null or missing.
    const equal = (a: string, b: string): string => `{v: ${a}} = {v: ${b}}`;
    changes.backfills.push(
      formatComment(`While both versions run, neither sees what the other writes to ${from} or ${to}.`),
      `UPDATE ${table} SET ${to} = ${from}, ${copied} = ${from} WHERE ${from} IS NOT MISSING AND ${equal(to, copied)};`,
    );
    if (isOptional)
      changes.backfills.push(
        `UPDATE ${table} REMOVE ${to}, ${copied} WHERE ${from} IS MISSING AND ${copied} IS NOT MISSING AND ${equal(to, copied)};`,
      );
    remove(source, ` AND (${equal(from, to)} OR ${equal(from, copied)})`);
    remove(spare);
    changes.removals.push(
      formatComment(
        `A row that still has ${from} stops this migration. Give ${to} the right value there, and remove ${from}.`,
      ),
    );
  }

  function compare(old: Shape, next: Shape, path: readonly string[]): void {
    const [a, b] = [shapes.findOnly(old, 'object'), shapes.findOnly(next, 'object')];
    const hasFields = a?.properties !== undefined && b?.properties !== undefined;
    const toRest = (shape: Shape): Shape =>
      hasFields ? { anyOf: shapes.listChoices(shape).map(withoutFields) } : shape;
    if (hasFields) compareFields(a, b, path);
    if (!shapes.includes(toRest(next), toRest(old)))
      gap(`Convert the values of ${subject(path)} that the new model does not accept, if there can be any.`);
  }

  function compareFields(a: Shape, b: Shape, parent: readonly string[]): void {
    const [before, after] = [a, b].map(({ properties = {} }) => new Map(Object.entries(properties)));
    const [wasRequired, isRequired] = [a, b].map(({ required }) => new Set(required));
    const within = parent.length === 0 ? '' : ` AND TYPE(${field(parent)}) = 'object'`;
    const added = new Set([...after.keys()].filter((name) => !before.has(name)));
    const sources = new Map<string, string>();
    for (const [name, old] of before) {
      if (after.has(name)) continue;
      const path = [...parent, name];
      const target = answers.ask(subject(path), [...added]);
      if (target !== undefined && added.delete(target)) sources.set(target, name);
      else remove([path, old]);
    }
    for (const [name, shape] of after) {
      const [path, source] = [[...parent, name], sources.get(name)];
      const old = findMember(a, source ?? name);
      const filled = [path];
      let unfilled = `${field(path)} IS MISSING${within}`;
      if (source !== undefined) {
        const from = [...parent, source];
        unfilled += ` AND ${field(from)} IS MISSING`;
        // A conversion would be the user's statement, which cannot tell which version has written a row.
        if (!shapes.includes(shape, old ?? {}))
          throw badRequest(
            `${subject(path)} does not accept all values of ${subject(from)}: rename the field and change its type in separate migrations`,
          );
        let spare = `${source}_copied`;
        while (before.has(spare) || after.has(spare)) spare += '_';
        filled.push([...parent, spare]);
        copy([from, old ?? {}], path, [filled[1], shape], !wasRequired.has(source));
        if (b.additionalProperties?.anyOf?.length !== 0) changes.leftOver.push(from);
      } else if (old !== undefined) {
        if (isTime(old) !== isTime(shape)) changes.retyped.push(name);
        compare(old, shape, path);
      }
      const becomesRequired = isRequired.has(name) && !wasRequired.has(source ?? name);
      // A query does not know the defaults of a model, so it would overlook the rows without an optional field.
      const needsDefault = becomesRequired || (added.has(name) && shape['default'] !== null);
      const fill = (value: string): string =>
        `UPDATE ${table} SET ${filled.map((one) => `${field(one)} = ${value}`).join(', ')} WHERE ${unfilled};`;
      if (needsDefault && 'default' in shape) changes.backfills.push(fill(formatValue(shape['default'])));
      else if (becomesRequired) gap(`Give ${subject(path)} a value: ${fill('…')}`);
    }
  }

  compare(...schemas, []);
  return changes;
}

function withoutFields(choice: Shape): Shape {
  const { properties = {}, required = [], ...rest } = choice;
  if (choice['type'] !== 'object') return choice;
  return { ...rest, required: required.filter((name) => !Object.hasOwn(properties, name)) };
}
