/** SQL statements as data: their text for the store, and their meaning as `docs/reference/sql.md` defines it. */
import type { Document, Interval, KeyspaceName, Value } from '../schema.ts';
import { type KeyedRow, list } from './listing.ts';
import { type DatedOperand, type DatedRange, isInRange, operandToSql, rankOf } from './times.ts';
import type { Snapshot } from './versioned-map.ts';

/** There is no negation, so a comparison with a missing field can count as false instead of NULL. */
export type Predicate =
  | { readonly test: 'a-between'; readonly low: number; readonly high: number }
  | ({ readonly test: 'dated' } & DatedRange)
  | { readonly test: 'a-in'; readonly values: readonly number[] }
  | { readonly test: 'key-in'; readonly keys: readonly string[] }
  | {
      readonly test: 'b-equals' | 'mail-equals' | 'has-tag' | 'key-from' | 'key-below';
      readonly text: string;
    }
  | { readonly test: 'and' | 'or'; readonly left: Predicate; readonly right: Predicate };

type Projection =
  | 'documents'
  | 'covered'
  | 'count'
  | 'totals'
  | 'greatest'
  | 'groups'
  | 'distinct'
  | 'tags'
  | 'firsts'
  | 'joined';

export interface Select {
  readonly keyspace: KeyspaceName;
  readonly where: Predicate | undefined;
  readonly projection: Projection;
  /** For `documents` and `covered`. Without it, the rows are in the order of their keys. */
  readonly order?:
    | { readonly by: '_key' | 'a' | 'id' | DatedOperand; readonly descending: boolean }
    | undefined;
  /** Only with `order`. */
  readonly limit?: number | undefined;
  readonly offset?: number | undefined;
}

/** A change of many rows. Only the deletion of a range has an interval, and only statements have a condition. */
export interface Mutation extends Interval {
  readonly where?: Predicate | undefined;
  /** Absent for a deletion. `shift` is added to the indexed field `a`. */
  readonly update?: { readonly id: number; readonly shift: number } | undefined;
  /** A statement changes at most so many rows, and returns them. */
  readonly limit?: number | undefined;
}

export interface Sql {
  readonly text: string;
  readonly parameters: readonly unknown[];
}

/** The field `a` is an integer below this number. */
export const A_VALUES = 40;

const COLUMNS: Readonly<Record<Projection, string>> = {
  documents: '_key, _revision, _value',
  covered: '_key, a',
  count: 'COUNT(*) AS n',
  totals:
    'COUNT(*) AS n, SUM(a) AS total, MIN(a) AS least, MAX(updates) AS most, COUNT(DISTINCT label::timestamptz) AS instants',
  groups: 'b, COUNT(*) AS n, SUM(a) AS total',
  distinct: 'DISTINCT a',
  greatest: 'MAX(a) AS most',
  tags: 'tag, COUNT(*) AS n',
  firsts: 'DISTINCT ON (b) _key',
  joined: 'l._key, l._revision, r._value',
};

export function selectToSql({ keyspace, where, projection, order, limit, offset }: Select): Sql {
  const parameters: unknown[] = [];
  const clauses = [
    `SELECT ${COLUMNS[projection]} FROM ${keyspace}`,
    projection === 'tags' && 'CROSS JOIN UNNEST(tags) AS tag',
    // The subquery and both sides of the join have to show the same state.
    projection === 'joined' &&
      `l JOIN ${keyspace} r ON r._key = l._key WHERE l._key IN (SELECT _key FROM ${keyspace}`,
    where && `WHERE ${predicateToSql(where, keyspace, parameters)}`,
    projection === 'joined' && ')',
    projection === 'groups' && 'GROUP BY b',
    projection === 'tags' && 'GROUP BY tag',
    projection === 'firsts' && 'ORDER BY a DESC',
    order && `ORDER BY ${operandToSql(order.by, keyspace)}${order.descending ? ' DESC' : ''}`,
    limit !== undefined && `LIMIT ${limit}`,
    offset !== undefined && `OFFSET ${offset}`,
  ];
  return { text: clauses.filter(Boolean).join(' '), parameters };
}

export function mutationToSql({ keyspace, where, update, limit }: Mutation): Sql {
  const parameters: unknown[] = [];
  const condition = where === undefined ? 'TRUE' : predicateToSql(where, keyspace, parameters);
  const rows = `WHERE ${condition}${limit === undefined ? '' : ` ORDER BY a LIMIT ${limit} RETURNING _key`}`;
  if (update === undefined) return { text: `DELETE FROM ${keyspace} ${rows}`, parameters };
  return { text: `UPDATE ${keyspace} SET ${assignmentsToSql(update)} ${rows}`, parameters };
}

export function assignmentsToSql({ id, shift }: NonNullable<Mutation['update']>): string {
  return `a = (a + ${shift}) % ${A_VALUES}, updates = updates + 1, updatedBy = ${id}`;
}

function predicateToSql(predicate: Predicate, keyspace: KeyspaceName, parameters: unknown[]): string {
  const bind = (value: unknown): string => `$${parameters.push(value)}`;
  switch (predicate.test) {
    case 'a-between':
      return `a BETWEEN ${bind(predicate.low)} AND ${bind(predicate.high)}`;
    case 'dated':
      return `${operandToSql(predicate.operand, keyspace)} BETWEEN ${bind(predicate.low)} AND ${bind(predicate.high)}`;
    case 'a-in':
      return `a IN ${bind(predicate.values)}`;
    case 'b-equals':
      return `b = ${bind(predicate.text)}`;
    case 'mail-equals':
      return `mail = ${bind(predicate.text)}`;
    case 'has-tag':
      return `${bind(predicate.text)} IN tags`;
    case 'key-in':
      return predicate.keys.length === 1
        ? `_key = ${bind(predicate.keys[0])}`
        : `_key IN ${bind(predicate.keys)}`;
    case 'key-from':
      return `_key >= ${bind(predicate.text)}`;
    case 'key-below':
      return `_key < ${bind(predicate.text)}`;
    case 'and':
    case 'or': {
      const sides = [predicate.left, predicate.right].map((side) =>
        predicateToSql(side, keyspace, parameters),
      );
      return `(${sides.join(` ${predicate.test.toUpperCase()} `)})`;
    }
  }
}

export function matches(predicate: Predicate | undefined, key: string, value: Value): boolean {
  if (predicate === undefined) return true;
  const { a = Number.NaN, b, mail, tags = [] } = fields(value);
  switch (predicate.test) {
    case 'a-between':
      return a >= predicate.low && a <= predicate.high;
    case 'dated':
      return isInRange(predicate, fields(value));
    case 'a-in':
      return predicate.values.includes(a);
    case 'b-equals':
      return b === predicate.text;
    case 'mail-equals':
      return mail === predicate.text;
    case 'has-tag':
      return tags.includes(predicate.text);
    case 'key-in':
      return predicate.keys.includes(key);
    case 'key-from':
      return key >= predicate.text;
    case 'key-below':
      return key < predicate.text;
    case 'and':
      return matches(predicate.left, key, value) && matches(predicate.right, key, value);
    case 'or':
      return matches(predicate.left, key, value) || matches(predicate.right, key, value);
  }
}

export function fields(value: Value): Partial<Document> {
  return typeof value === 'number' ? {} : value;
}

/** A document after an UPDATE. */
export function updated(document: Document, { id, shift }: NonNullable<Mutation['update']>): Document {
  return { ...document, a: (document.a + shift) % A_VALUES, updates: document.updates + 1, updatedBy: id };
}

/** The result of a SELECT. Members that are undefined here are missing from the rows of a response. */
export function select(snapshot: Snapshot, statement: Select): readonly object[] {
  const { keyspace, where, projection, limit = Number.POSITIVE_INFINITY, offset = 0 } = statement;
  const rows = list(snapshot, { keyspace }).filter(({ key, value }) => matches(where, key, value));
  switch (projection) {
    case 'documents':
    case 'covered':
      return sorted(rows, statement.order)
        .slice(offset, offset + limit)
        .map(({ key, revision, value }) =>
          projection === 'covered'
            ? { _key: key, a: fields(value).a }
            : { _key: key, _revision: revision, _value: value },
        );
    case 'joined':
      return rows.map(({ key, revision, value }) => ({ _key: key, _revision: revision, _value: value }));
    case 'count':
      return [{ n: rows.length }];
    case 'totals': {
      const [least, most] = [aggregate(rows, 'a', Math.min), aggregate(rows, 'updates', Math.max)];
      const ranks = rows.map(({ value }) => rankOf('label::timestamptz', fields(value)));
      const instants = new Set(ranks.filter((rank) => rank >= 0)).size;
      return [{ n: rows.length, total: aggregate(rows, 'a', sum), least, most, instants }];
    }
    case 'groups':
      return Array.from(
        Map.groupBy(rows, ({ value }) => fields(value).b ?? null),
        ([b, group]) => ({ b, n: group.length, total: aggregate(group, 'a', sum) }),
      );
    case 'greatest':
      return [{ most: aggregate(rows, 'a', Math.max) }];
    case 'tags': {
      const tags = rows.flatMap(({ value }) => fields(value).tags ?? []);
      return Array.from(Map.groupBy(tags, String), ([tag, { length }]) => ({ tag, n: length }));
    }
    case 'firsts': {
      const ordered = sorted(rows, { by: 'a', descending: true });
      return Array.from(Map.groupBy(ordered, ({ value }) => fields(value).b).values(), ([{ key }]) => ({
        _key: key,
      }));
    }
    case 'distinct':
      return Array.from(new Set(rows.map(({ value }) => fields(value).a ?? null)), (a) => ({ a }));
  }
}

/** Whether the rows of a statement can come in any order. */
export function isUnordered({ projection }: Select): boolean {
  return ['groups', 'distinct', 'tags', 'firsts'].includes(projection);
}

const sum = (x: number, y: number): number => x + y;

function aggregate(
  rows: readonly KeyedRow[],
  field: 'a' | 'updates',
  combine: (x: number, y: number) => number,
): number | null {
  const numbers = rows.flatMap(({ value }) => fields(value)[field] ?? []);
  return numbers.length === 0 ? null : numbers.reduce((x, y) => combine(x, y));
}

/** A missing field comes first. Rows that are equal in the order are sorted by key, in the same direction. */
function sorted(rows: readonly KeyedRow[], order: Select['order']): readonly KeyedRow[] {
  if (order === undefined) return rows;
  const { by, descending } = order;
  const rank = ({ value }: KeyedRow): number => {
    if (by === '_key') return 0;
    return by === 'a' || by === 'id'
      ? (fields(value)[by] ?? Number.MIN_SAFE_INTEGER)
      : rankOf(by, fields(value));
  };
  const ascending = rows.toSorted((x, y) => rank(x) - rank(y));
  return descending ? ascending.reverse() : ascending;
}
