/** Rows and statements that are valid in Holdfast and in PostgreSQL, with the same text. */
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';

/** The fields and their types in PostgreSQL. `key` has dated text, and `stamp` has times that are not declared as such. */
export const COLUMNS = {
  key: 'text',
  value: 'integer',
  revision: 'integer',
  content_type: 'text',
  expires_at: 'timestamptz',
  created: 'timestamptz',
  due: 'date',
  stamp: 'text',
} as const;

export type Document = Readonly<Partial<Record<keyof typeof COLUMNS, string | number | null | undefined>>>;

export interface Statement {
  readonly text: string;
  readonly parameters?: readonly unknown[];
  readonly pageSize?: number | undefined;
}

const TYPES = ['text', 'text', 'time', 'time', 'time', 'date', 'interval', 'number'] as const;
type Type = (typeof TYPES)[number];

const FIELDS: Readonly<Record<Type, readonly string[]>> = {
  text: ['key', 'key', 'stamp', 'content_type'],
  time: ['created', 'expires_at', 'stamp::timestamptz'],
  date: ['due'],
  interval: [],
  number: ['value', 'revision'],
};
const CASTS: Readonly<Record<Type, string>> = {
  text: 'text',
  time: 'timestamptz',
  date: 'date',
  interval: 'interval',
  number: 'integer',
};

/** Few, so that equal instants are common, and far from today, so that the two engines need not agree about `NOW()`. */
const DAYS = [
  '1969-12-31',
  '2000-02-28',
  '2000-02-29',
  '2000-03-01',
  '2000-03-02',
  '2000-12-31',
  '2101-01-01',
];
const CLOCKS = ['00:00:00', '00:00:00', '09:00:00', '23:30:00', '23:59:59'];
const FRACTIONS = ['', '', '', '.000', '.5', '.000001', '.999999'];
const OFFSET_MINUTES = { Z: 0, '+00:00': 0, '+02:00': 120, '-08:00': -480, '+05:45': 345 };
const SUFFIXES = ['', '', '-db.tar.gz', ' 09:00', ' 09:00 standup', 'T09:00:00Z', 'T11:00:00+02:00', '/é'];
const WORDS = ['', 'theme', 'Theme', 'image/png', '2000', '2000-3-1'];
const INTERVALS = [
  '0 seconds',
  '1 microsecond',
  '500 ms',
  '30 minutes',
  '9 hours',
  '1 day',
  '-1 day',
  '1.5 days',
  '1 day -00:30:00',
  '1 week',
  'P1DT9H',
];
const OPERATORS = ['=', '=', '<>', '<', '<=', '>', '>='];

export class StatementGenerator {
  readonly #random: Random;
  readonly #hasIndexes: boolean;
  #parameters: unknown[] = [];
  /** What can precede the name of a field. */
  #qualifiers: readonly string[] = [''];
  #allowsSubqueries = false;

  /** @param hasIndexes without them, Holdfast joins only by keys */
  constructor(random: Random, hasIndexes: boolean) {
    this.#hasIndexes = hasIndexes;
    this.#random = random;
  }

  document(): Document {
    const orNull = <T>(value: T): T | null => (this.#chance(0.1) ? null : value);
    return {
      key: orNull(this.#value('text')),
      value: orNull(this.#value('number')),
      revision: this.#value('number'),
      content_type: orNull(this.#pick(WORDS)),
      expires_at: orNull(this.#dateTime()),
      created: orNull(this.#dateTime()),
      due: orNull(this.#value('date')),
      stamp: orNull(this.#value('time')),
    };
  }

  /** A query with `ORDER BY` has a total order. */
  select(): Statement {
    this.#begin(true);
    const any = (): string => this.#expression(this.#pick(TYPES));
    const rows = (): string => `FROM files WHERE ${this.#where()}`;
    const text = this.#oneOf(
      () => `SELECT _key ${rows()}`,
      () => `SELECT _key, ${any()} AS x FROM files WHERE ${this.#namedKeys(12)} AND ${this.#condition(0)}`,
      () => `SELECT _key, ${any()} AS x ${rows()}`,
      () => `SELECT _key, ${any()} AS x ${rows()} ORDER BY x ${this.#direction()}, _key${this.#limit()}`,
      () => `SELECT _key FROM files ORDER BY ${any()} ${this.#direction()}, _key LIMIT 20`,
      () => `SELECT DISTINCT ${any()} AS x ${rows()}`,
      () => `SELECT ${this.#aggregate(this.#pick(TYPES))} AS x ${rows()}`,
      () => `SELECT COUNT(${any()}) AS n, COUNT(DISTINCT ${any()}) AS m, SUM(value) AS total ${rows()}`,
      () => {
        const type = this.#pick(TYPES);
        const having = this.#chance(0.4) ? `HAVING ${this.#aggregate(type)} >= ${this.#constant(type)}` : '';
        return `SELECT ${any()} AS x, COUNT(*) AS n, ${this.#aggregate(type)} AS y ${rows()} GROUP BY x ${having} ORDER BY x ${this.#direction()}${this.#limit()}`;
      },
      () => this.#join(),
    );
    return { text, parameters: this.#parameters, pageSize: this.#chance(0.2) ? 16 : undefined };
  }

  /** An UPDATE or a DELETE that returns the keys of its rows. */
  change(): Statement {
    this.#begin(false);
    // Holdfast stores a computed NULL only if the statement asks for it.
    const assigned = (type: Type): string => `COALESCE(${this.#expression(type)}, NULL)`;
    const head = this.#oneOf(
      () => 'DELETE FROM files',
      () => 'DELETE FROM files',
      () => `UPDATE files SET key = ${assigned('text')}, revision = revision + 1`,
      () =>
        `UPDATE files SET expires_at = COALESCE(${this.#expression('time')} + ${this.#typedConstant('interval')}, NULL)`,
      () => `UPDATE files SET created = ${this.#typedConstant('time')}, expires_at = created`,
      () => `UPDATE files SET due = ${assigned('date')}, value = ${assigned('number')}`,
    );
    const rows = this.#oneOf(
      () => `revision % 4 = ${this.#pick([0, 1, 2, 3])}`,
      () => this.#namedKeys(),
    );
    const text = `${head} WHERE ${this.#where()} AND ${rows} RETURNING _key`;
    return { text, parameters: this.#parameters };
  }

  #begin(allowsSubqueries: boolean): void {
    this.#parameters = [];
    this.#allowsSubqueries = allowsSubqueries;
  }

  #join(): string {
    const fields = this.#pick([
      ['key', 'stamp'],
      [...FIELDS.time, ...FIELDS.date],
    ]);
    const link = this.#hasIndexes ? '=' : this.#pick(OPERATORS);
    const tables = `notes n ${this.#pick(['JOIN', 'LEFT JOIN'])} files f ON ${this.#hasIndexes ? '' : 'f._key = n._key AND '}f.${this.#pick(fields)} ${link} n.${this.#pick(fields)}`;
    return this.#qualified(['n.', 'f.'], () => {
      const rows = `FROM ${tables} ${this.#pick(['AND', 'WHERE'])} ${this.#condition(1)}`;
      return this.#oneOf(
        () => `SELECT n._key AS a, f._key AS b, ${this.#expression(this.#pick(TYPES))} AS x ${rows}`,
        () =>
          `SELECT n._key AS a, f._key AS b ${rows} ORDER BY n.${this.#pick(fields)} ${this.#direction()}, a, b${this.#limit()}`,
        () =>
          `SELECT ${this.#field('time')} AS x, ${this.#aggregate(this.#pick(TYPES))} AS y ${rows} GROUP BY x`,
      );
    });
  }

  /** A condition that gets a key plan. The keys are in both ranges. */
  #namedKeys(length = 40): string {
    const keys = Array.from({ length }, () => `k${randomInteger(this.#random, 100, 400)}`);
    return `_key = ANY($${this.#parameters.push(keys)})`;
  }

  /** Conjunctions of plain tests are frequent, because indexes serve them. */
  #where(): string {
    return this.#oneOf(
      () => this.#condition(2),
      () => this.#condition(1),
      () => `${this.#condition(0)} AND ${this.#condition(1)}`,
      () =>
        `value = ${this.#constant('number')} AND ${this.#pick(['expires_at', 'stamp::timestamptz'])} ${this.#pick(OPERATORS)} ${this.#constant('time')}`,
    );
  }

  #condition(depth: number): string {
    if (depth > 0 && this.#chance(0.25))
      return `${this.#not()}(${this.#condition(depth - 1)} ${this.#pick(['AND', 'OR'])} ${this.#condition(depth - 1)})`;
    const type = this.#pick(TYPES);
    const left = this.#expression(type, depth);
    const operator = this.#pick(OPERATORS);
    const constant = (): string => this.#constant(type);
    const comparable =
      type === 'date' || type === 'time' ? this.#pick(['date', 'time', 'time'] as const) : type;
    if (this.#allowsSubqueries && depth > 0 && this.#chance(0.15))
      return `${left} ${this.#subquery(comparable)}`;
    const list = <T>(draw: () => T): T[] => Array.from({ length: this.#pick([2, 3, 9]) }, draw);
    return this.#oneOf(
      () => `${left} ${operator} ${constant()}`,
      () => `${constant()} ${operator} ${left}`,
      () => `${left} ${operator} ${this.#typedConstant(comparable)}`,
      () => `${left} ${operator} ${this.#expression(comparable, depth)}`,
      () => `${left} ${this.#not()}BETWEEN ${constant()} AND ${constant()}`,
      () => `${left} ${this.#not()}IN (${list(constant).join(', ')})`,
      () =>
        `${left} ${operator} ${this.#pick(['ANY', 'ALL'])}($${this.#parameters.push(list(() => this.#value(type)))})`,
      () => `(${left}, ${this.#field('number')}) ${operator} (${constant()}, 4)`,
      () => {
        if (type === 'text')
          return `${left} ${this.#not()}LIKE '${this.#pick(DAYS)}${this.#pick(['%', '_09%'])}'`;
        return `(${left} IS ${this.#not()}NULL${comparable === 'time' ? ` OR ${left} ${operator} NOW() - INTERVAL '1 day'` : ''})`;
      },
    );
  }

  #subquery(type: Type): string {
    return this.#qualified([''], () => {
      const rows = `FROM notes WHERE ${this.#condition(0)}`;
      const operator = this.#pick(OPERATORS);
      return this.#oneOf(
        () => `${this.#not()}IN (SELECT ${this.#field(type)} ${rows})`,
        () => `${operator} ${this.#pick(['ANY', 'ALL'])} (SELECT ${this.#field(type)} ${rows})`,
        () => `${operator} (SELECT ${this.#aggregate(type)} ${rows})`,
      );
    });
  }

  #aggregate(type: Type): string {
    return `${this.#pick(['MIN', 'MAX'])}(${this.#expression(type)})`;
  }

  #expression(type: Type, depth = 1): string {
    if (depth === 0 || this.#chance(0.5)) return this.#field(type);
    const of = (other: Type): string => this.#expression(other, depth - 1);
    const operand = (): string => (this.#chance(0.5) ? of(type) : this.#constant(type));
    const sign = this.#pick(['+', '-']);
    const specific: Readonly<Record<Type, readonly (() => string)[]>> = {
      text: [
        () => `SUBSTRING(${of('text')}, 1, 10)`,
        () => `(${of('text')} || 'Z')`,
        () => `${of('date')}::text`,
      ],
      time: [
        () => `(${of('time')} ${sign} ${this.#typedConstant('interval')})`,
        () => `(${this.#typedConstant('time')} ${sign} ${of('interval')})`,
        () =>
          `DATE_TRUNC('${this.#pick(['second', 'hour', 'day', 'week', 'month', 'year'])}', ${of('time')})`,
        () => `CAST(${of('date')} AS timestamptz)`,
        () => `COALESCE(${of('date')}, ${of('time')})`,
      ],
      date: [
        () => `${of('time')}::date`,
        () => `DATE(${of('date')} ${sign} ${this.#typedConstant('interval')})`,
      ],
      interval: [
        () => `(${of('time')} - ${this.#typedConstant('time')})`,
        () => `(${of('number')} * ${this.#typedConstant('interval')})`,
        () => `(${of('interval')} ${sign} ${this.#typedConstant('interval')})`,
      ],
      number: [() => `(${of('number')} ${sign} ${of('number')})`, () => `LENGTH(${of('text')})`],
    };
    return this.#oneOf(
      () => `COALESCE(${of(type)}, ${operand()})`,
      () => `NULLIF(${of(type)}, ${operand()})`,
      () => `(CASE WHEN ${this.#condition(0)} THEN ${operand()} ELSE ${of(type)} END)`,
      () => `(CASE ${of('time')} WHEN ${this.#constant('time')} THEN NULL ELSE ${of(type)} END)`,
      ...specific[type],
    );
  }

  #field(type: Type): string {
    if (type === 'interval') return `(${this.#field('time')} - ${this.#field(this.#pick(['time', 'date']))})`;
    return this.#pick(this.#qualifiers) + this.#pick(FIELDS[type]);
  }

  /** A literal or a parameter, which takes its type from its context. */
  #constant(type: Type): string {
    const value = this.#value(type);
    if (this.#chance(0.4)) return `$${this.#parameters.push(value)}`;
    return typeof value === 'number' ? String(value) : `'${value}'`;
  }

  #typedConstant(type: Type): string {
    return type === 'text' || type === 'number' || this.#chance(0.5)
      ? `${this.#constant(type)}::${CASTS[type]}`
      : `${CASTS[type].toUpperCase()} '${this.#value(type)}'`;
  }

  #value(type: Type): string | number {
    switch (type) {
      case 'text':
        return this.#pick([
          this.#pick(WORDS),
          this.#dateTime(),
          ...[0, 1].map(() => this.#pick(DAYS) + this.#pick(SUFFIXES)),
        ]);
      case 'time': {
        const time = this.#dateTime();
        return this.#pick([time, time, time.replace('T', ' ').replace(/(?::00|Z)$/, ''), this.#pick(DAYS)]);
      }
      case 'date':
        return this.#pick(DAYS);
      case 'interval':
        return this.#pick(INTERVALS);
      case 'number':
        return randomInteger(this.#random, 0, 11);
    }
  }

  /** In the format of RFC 3339. */
  #dateTime(): string {
    const [offset, minutes] = this.#pick(Object.entries(OFFSET_MINUTES));
    const local = new Date(Date.parse(`${this.#pick(DAYS)}T${this.#pick(CLOCKS)}Z`) + 60_000 * minutes);
    return local.toISOString().slice(0, 19) + this.#pick(FRACTIONS) + offset;
  }

  #direction(): string {
    return `${this.#pick(['ASC', 'DESC'])} NULLS ${this.#pick(['FIRST', 'LAST'])}`;
  }

  #limit(): string {
    return this.#pick(['', ' LIMIT 2', ' LIMIT 20 OFFSET 3']);
  }

  #not(): string {
    return this.#pick(['', '', 'NOT ']);
  }

  #qualified(qualifiers: readonly string[], draw: () => string): string {
    const outer = this.#qualifiers;
    this.#qualifiers = qualifiers;
    const text = draw();
    this.#qualifiers = outer;
    return text;
  }

  /** Only the chosen alternative runs, because a statement must use all of its parameters. */
  #oneOf(...alternatives: readonly (() => string)[]): string {
    return this.#pick(alternatives)();
  }

  #pick<T>(items: readonly T[]): T {
    return randomPick(this.#random, items);
  }

  #chance(probability: number): boolean {
    return randomChance(this.#random, probability);
  }
}
