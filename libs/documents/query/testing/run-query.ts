import {
  buildNewDocument,
  FieldError,
  Pacer,
  type Row,
  toJsonText,
  type Value,
  valueOfJson,
} from '@holdfast/expression';
import { formatPath, type IndexCondition } from '@holdfast/index';
import { decodeUtf8, type KeyInterval, utf8 } from '@holdfast/io';
import { bindStatement, type BoundStatement } from '../src/bind/bind-statement.ts';
import { type KeyspaceSchema, NO_SCHEMA, toFieldTypes } from '../src/bind/schema-catalog.ts';
import { type PlannedStatement, planStatement } from '../src/change/plan-statement.ts';
import { readFoundRow } from '../src/change/row-change.ts';
import { gather, type Partition } from '../src/execute/gather.ts';
import { SelectRunner } from '../src/execute/page.ts';
import { parseQuery } from '../src/language/parse-query.ts';
import { decodePlan, encodePlan } from '../src/message/plan-codec.ts';
import { compileIndexCondition } from '../src/plan/index-condition.ts';
import type { MemorySource } from './memory-source.ts';

export const NOW_MS = Date.UTC(2026, 11, 18);

export function makeRow(key: string | Uint8Array, document: unknown, revision = 1): Row {
  const bytes = utf8(typeof document === 'string' ? document : JSON.stringify(document));
  const { length } = bytes;
  return {
    key: typeof key === 'string' ? utf8(key) : key,
    revision,
    contentType: 'application/json',
    expiresAtMs: 0,
    bytes,
    start: 0,
    end: length,
    epoch: 0,
  };
}

/** The fields that count as declared times in the keyspace `typed`. */
const DECLARED = ['at', 'due', 'day', 'days[*]', 'items[*].at', 'items[0].at'];
export const TYPED_SCHEMA: KeyspaceSchema = {
  ...NO_SCHEMA,
  findType: (steps) => {
    const path = formatPath(steps);
    return DECLARED.includes(path) ? 'time' : DECLARED.includes(`${path}[*]`) ? 'time[]' : undefined;
  },
};

export function findSchema(keyspace: unknown): KeyspaceSchema {
  return keyspace === 'typed' ? TYPED_SCHEMA : NO_SCHEMA;
}

export function bindQuery(text: string, parameters: readonly Value[] = [], nowMs = NOW_MS): BoundStatement {
  const values = parameters.map((value) => ({ value, text: toJsonText(value) ?? '' }));
  return bindStatement(parseQuery(text), { parameters: values, nowMs, types: toFieldTypes(findSchema) });
}

/** The plan is the one that a range would decode. */
export function planText(text: string, parameters: readonly Value[] = [], nowMs = NOW_MS): PlannedStatement {
  const planned = planStatement(text, bindQuery(text, parameters, nowMs).statement);
  return { ...planned, plan: decodePlan(JSON.parse(JSON.stringify(encodePlan(planned.plan)))) };
}

function planQuery(text: string, parameters: readonly unknown[]): PlannedStatement {
  return planText(
    text,
    parameters.map((parameter) => valueOfJson(JSON.stringify(parameter))),
  );
}

/** What an UPDATE or DELETE would do to each matching row, by its key: the new document, `deleted`, or why it fails. */
export async function runChange(
  text: string,
  sources: readonly MemorySource[],
  parameters: readonly unknown[] = [],
): Promise<ReadonlyMap<string, string | FieldError>> {
  const planned = planQuery(text, parameters);
  const { kind, assignments } = planned;
  const changes = new Map<string, string | FieldError>();
  for (const found of await runQuery(text, sources, parameters)) {
    const row = readFoundRow(found, assignments.length);
    const key = decodeUtf8(row.key) ?? '';
    try {
      if (row.failure !== undefined) throw new FieldError(row.failure);
      const document =
        kind === 'delete'
          ? utf8('deleted')
          : await buildNewDocument(row, planned, new Pacer(() => Promise.resolve()));
      changes.set(key, decodeUtf8(document) ?? '');
    } catch (error) {
      if (!(error instanceof FieldError)) throw error;
      changes.set(key, error);
    }
  }
  return changes;
}

/** Runs a SELECT over several sources, as over several ranges, in pages of a few rows. */
export async function runQuery(
  text: string,
  sources: readonly MemorySource[],
  parameters: readonly unknown[] = [],
  readsMax = 7,
  keys?: readonly KeyInterval[],
): Promise<readonly string[]> {
  const { plan } = planQuery(text, parameters);
  const partitions = sources.map((source): Partition => {
    const runner = new SelectRunner(plan, keys);
    return {
      page: (request) =>
        runner.run(source, source.environment, { ...request, readsMax, readBytesMax: 1_000_000 }),
    };
  });
  const rows: string[] = [];
  for await (const row of gather(plan, partitions)) rows.push(row.text);
  return rows;
}

export function toIndexCondition(text: string, keyspace = 'users'): IndexCondition {
  return compileIndexCondition(text, keyspace, toFieldTypes(findSchema)).where;
}
