import { type Client, HoldfastError } from '@holdfast/client';
import { parseDecimal } from '@holdfast/json';
import pg from 'pg';
import { COLUMNS, type Document, type Statement } from './statement-generator.ts';

type Scalar = string | number | boolean | null;
type Row = Readonly<Record<string, Scalar | undefined>>;

const { BOOL, TIMESTAMP, TIMESTAMPTZ, INTERVAL, NUMERIC } = pg.types.builtins;
const JSON_SCHEMAS = {
  text: { type: ['string', 'null'] },
  integer: { type: ['integer', 'null'] },
  timestamptz: { type: ['string', 'null'], format: 'date-time' },
  date: { type: ['string', 'null'], format: 'date' },
  boolean: { type: ['boolean', 'null'] },
  numeric: { type: ['number', 'null'], format: 'decimal' },
  interval: { type: ['string', 'null'], format: 'duration' },
};

/** Holdfast and PostgreSQL with the same tables. */
export class EnginePair implements AsyncDisposable {
  readonly holdfast: Client;
  /** It returns every value as text. */
  readonly postgres: pg.Client;

  static async open(holdfast: Client, connectionString: string): Promise<EnginePair> {
    const postgres = new pg.Client({
      connectionString,
      options: '-c TimeZone=UTC -c jit=off',
      types: { getTypeParser: () => String },
    });
    await postgres.connect();
    return new EnginePair(holdfast, postgres);
  }

  private constructor(holdfast: Client, postgres: pg.Client) {
    this.holdfast = holdfast;
    this.postgres = postgres;
  }

  async createTable(
    name: string,
    types: Readonly<Record<string, keyof typeof JSON_SCHEMAS>> = COLUMNS,
  ): Promise<void> {
    const fields = Object.entries(types);
    const columns = [['_key', 'text'], ...fields].map(
      ([field, type]) => `${field} ${type}${type === 'text' ? ' COLLATE "C"' : ''}`,
    );
    await this.postgres.query(`CREATE TEMPORARY TABLE ${name} (${columns.join()})`);
    await this.holdfast.keyspaces.create(name);
    const properties = Object.fromEntries(fields.map(([field, type]) => [field, JSON_SCHEMAS[type]]));
    await this.holdfast.schemas.set(name, { type: 'object', properties });
  }

  async put(table: string, rows: readonly (readonly [key: string, Document])[]): Promise<void> {
    await this.postgres.query(`DELETE FROM ${table} WHERE _key = ANY($1)`, [rows.map(([key]) => key)]);
    await this.postgres.query(
      `INSERT INTO ${table} SELECT * FROM json_populate_recordset(NULL::${table}, $1)`,
      [JSON.stringify(rows.map(([key, document]) => ({ _key: key, ...document })))],
    );
    await this.holdfast.keyspace<Document>(table).setMany(rows);
  }

  /** The rows of PostgreSQL (`expected`) and those of Holdfast or its error, in a form that is equal for equal values. */
  async run({
    text,
    parameters = [],
    pageSize,
  }: Statement): Promise<{ expected: string[]; actual: string[] }> {
    const [{ rows, fields }, own] = await Promise.all([
      this.postgres.query<Row>(text, [...parameters]).catch((cause: unknown) => {
        throw new Error(`PostgreSQL refuses ${text}`, { cause });
      }),
      this.holdfast.query<Row>(text, parameters, { pageSize }).all().catch(String),
    ]);
    const format = (all: readonly Row[]): string[] => {
      const lines = all.map((row) =>
        fields.map(({ name, dataTypeID }) => normalize(row[name] ?? null, dataTypeID)).join('|'),
      );
      return text.includes('ORDER BY') ? lines : lines.sort();
    };
    return { expected: format(rows), actual: typeof own === 'string' ? [own] : format(own) };
  }

  /** The rows of both engines with all digits, or `refused`. PostgreSQL keeps no change. */
  async attempt(text: string): Promise<{ expected: string[] | 'refused'; actual: string[] | 'refused' }> {
    await this.postgres.query('BEGIN');
    const result = await this.postgres.query<Row>(text).catch(unlessRefused);
    await this.postgres.query('ROLLBACK');
    const page = await this.holdfast.statements.page({ text, parameters: [] }).catch(unlessRefused);
    const own = page?.rows.map(
      (row) => JSON.parse(row, (_, value, { source }) => (typeof value === 'number' ? source : value)) as Row,
    );
    const format = (rows: readonly Row[]): string[] =>
      rows
        .map((row) =>
          (result?.fields ?? [])
            .map(({ name, dataTypeID }) => normalizeExactly(row[name] ?? null, dataTypeID))
            .join('|'),
        )
        .sort();
    return {
      expected: result === undefined ? 'refused' : format(result.rows),
      actual: own === undefined || (page?.changes?.failed ?? 0) > 0 ? 'refused' : format(own),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.postgres.end();
    await this.holdfast.close();
  }
}

/** @param type that of the column in PostgreSQL, so text is compared as text even if it looks like a time */
function normalize(value: Scalar, type: number): string {
  if (value === null) return 'NULL';
  if (type === Number(TIMESTAMPTZ)) return toUtc(String(value));
  if (type === Number(TIMESTAMP)) return String(value).endsWith('Z') ? 'an instant' : toUtc(String(value));
  if (type === Number(NUMERIC)) return String(Number(value));
  return String(type === Number(INTERVAL) && typeof value === 'string' ? toMilliseconds(value) : value);
}

function unlessRefused(error: unknown): undefined {
  const isRefusal =
    error instanceof HoldfastError ? error.code.startsWith('HF_QUERY_') : error instanceof pg.DatabaseError;
  if (!isRefusal) throw error;
}

/** As {@link normalize}, for numbers that are given by their digits. */
function normalizeExactly(value: Scalar, type: number): string {
  const text = String(value);
  if (type === Number(BOOL) && value !== null) return text[0];
  if (type === Number(NUMERIC) && value !== null) return JSON.stringify(parseDecimal(text));
  if (type !== Number(INTERVAL) || value === null) return normalize(value, type);
  if (/^-?P/.test(text)) return String(Temporal.Duration.from(text).total('milliseconds'));
  return String(Number.isNaN(Number(text)) ? toMilliseconds(text) : Number(text));
}

function toUtc(time: string): string {
  const [, day, clock = '00:00:00', fraction = '', hours = '+00', minutes = ':00'] =
    /^(.{10})(?:[T ](.{8})(?:\.(\d+))?(?:Z|([+-]\d\d)(:\d\d)?)?)?$/.exec(time) ?? [];
  return new Date(`${day}T${clock}${hours}${minutes}`).toISOString().slice(0, 20) + fraction.padEnd(6, '0');
}

/** @param interval such as `-1 days +02:00:00.5` */
function toMilliseconds(interval: string): number {
  const [, days = 0, sign, hours = 0, minutes = 0, seconds = 0] =
    /^(?:(\S+) days? ?)?(?:([+-]?)(\d+):(\d+):(.+))?$/.exec(interval) ?? ['', 'NaN'];
  const micros = 6e7 * (60 * Number(hours) + Number(minutes)) + Math.round(1e6 * Number(seconds));
  return (864e8 * Number(days) + (sign === '-' ? -micros : micros)) / 1000;
}
