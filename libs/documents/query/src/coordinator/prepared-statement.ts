import type { Pacing } from '@holdfast/expression';
import { EMPTY_BYTES } from '@holdfast/io';
import { Consistency, KEY_BYTES_MAX } from '@holdfast/wire';
import { bindStatement, type BoundStatement } from '../bind/bind-statement.ts';
import {
  type Bindings,
  type FieldTypes,
  findUnusedParameter,
  PARAMETERS_MAX,
  parseParameters,
  type PinnedBindings,
  toPinnedTypes,
} from '../bind/bindings.ts';
import {
  type KeyspaceSchema,
  NO_SCHEMA,
  type SchemaCatalog,
  type SchemaLookup,
  toFieldTypes,
} from '../bind/schema-catalog.ts';
import { findFieldError } from '../bind/given-values.ts';
import { type PlannedStatement, planStatement } from '../change/plan-statement.ts';
import type { ParsedQuery, QueryBlock } from '../language/ast.ts';
import { parseQuery } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { QUERY_CHARS_MAX, TEXT_STEPS } from '../language/token-stream.ts';
import { permitRows } from './keyspace-errors.ts';
import type { CachedStatement, FilledPlan, PlanCache } from './plan-cache.ts';
import { remainingMs, type RequestScope } from './keyspace-reader.ts';
import type { GrantedRows, StatementRequest } from './statement.ts';

/** Steps to parse one character of a parameter. */
const PARAMETER_STEPS = 2;

/** A statement with the rights, the parameters, the time and the types of one request. */
export interface PreparedStatement {
  readonly parsed: ParsedQuery;
  readonly parameters: Bindings['parameters'];
  readonly pinned: PinnedBindings;
  /** Undefined for a text whose plans are not cached. */
  readonly cached: CachedStatement | undefined;
  /** A cached plan with the values of this request, or else the statement, whose subqueries have not run. */
  readonly bound: FilledPlan | BoundStatement;
  /** The rows that exist for the caller, by the names of the keyspaces. */
  readonly granted: ReadonlyMap<string, GrantedRows>;
  /** The current schemas refuse the change, so it is bound without them, and may only return the result of an earlier request. */
  readonly schemaError?: QueryError;
}

export type ParsedRequest = Omit<PreparedStatement, 'pinned' | 'bound'>;

export function toBindings({
  parameters,
  pinned,
}: Pick<PreparedStatement, 'parameters' | 'pinned'>): Bindings & { readonly types: FieldTypes } {
  return { parameters, nowMs: pinned.nowMs, types: toPinnedTypes(pinned) };
}

/** The rights are checked here, so that no error of the binder reveals a schema to others. @throws HoldfastError, QueryError, QueryRequestError */
export async function parseRequest(
  request: StatementRequest,
  pacing: Pacing,
  cache: PlanCache | undefined,
): Promise<ParsedRequest> {
  const { text, parameters: texts, tenant = 0 } = request;
  if (text.length > QUERY_CHARS_MAX || texts.length > PARAMETERS_MAX)
    throw new QueryError(
      text,
      undefined,
      `a statement has at most ${QUERY_CHARS_MAX} characters and ${PARAMETERS_MAX} parameters`,
    );
  const chars = texts.reduce((sum, { length }) => sum + length, 0);
  // The caller has just parsed the parameters, so long ones are parsed in a turn of their own.
  pacing.charge(PARAMETER_STEPS * chars);
  if (pacing.isOver) await pacing.wait();
  const known = cache?.find(tenant, text);
  pacing.charge(chars + (known === undefined ? TEXT_STEPS : 1) * text.length);
  const parameters = parseParameters(request);
  const parsed = known?.parsed ?? parseQuery(text);
  const unused = findUnusedParameter(parsed, texts.length);
  if (unused !== undefined)
    throw new QueryError(
      text,
      undefined,
      `the statement does not use the parameter $${unused}; inside quotes or a comment, $${unused} is only text`,
    );
  const { kind } = parsed.statement;
  const granted = parsed.keyspaces.map((keyspace, i): [string, GrantedRows] => [
    keyspace,
    permitRows(request, keyspace, i > 0 || kind === 'join' ? 'select' : kind),
  ]);
  return { parsed, parameters, granted: new Map(granted), cached: known ?? cache?.add(tenant, parsed) };
}

/** Binds a statement as an earlier request has. @throws QueryError, CostError */
export async function bindPinned(
  request: ParsedRequest,
  { nowMs, times, types, tables }: PinnedBindings,
  pacing: Pacing,
): Promise<PreparedStatement> {
  const prepared = { ...request, pinned: { nowMs, times, types, tables } };
  return { ...prepared, bound: await bindCall(request, toBindings(prepared), pacing) };
}

function bindCall(
  { parsed, cached }: ParsedRequest,
  bindings: Bindings & { readonly types: FieldTypes },
  pacing: Pacing,
): FilledPlan | Promise<FilledPlan | BoundStatement> {
  const bind = (): FilledPlan | Promise<BoundStatement> =>
    cached?.plan(bindings, pacing) ?? bindPaced(parsed, bindings, pacing);
  return pacing.isOver ? pacing.wait().then<FilledPlan | BoundStatement>(bind) : bind();
}

/** The plan of a statement on one keyspace. @throws QueryError, CostError */
export function planPrepared({ parsed, bound }: PreparedStatement, pacing: Pacing): PlannedStatement {
  if ('planned' in bound) return bound.planned;
  const planned = planStatement(parsed.text, bound.statement);
  pacing.charge(planned.plan.steps);
  return planned;
}

/** See {@link PreparedStatement.schemaError}. */
export async function bindUntyped(
  request: ParsedRequest,
  schemaError: QueryError,
  pacing: Pacing,
): Promise<PreparedStatement> {
  const { parsed, parameters } = request;
  const bound = await bindPaced(parsed, { parameters, nowMs: 0, types: undefined }, pacing);
  return { ...request, bound, pinned: { nowMs: 0, times: [] }, schemaError };
}

/** Binds a statement with the current time and schemas. @throws HoldfastError, QueryError, CostError */
export async function bindCurrent(
  request: ParsedRequest,
  scope: RequestScope,
  pacing: Pacing,
  isLatest = false,
): Promise<PreparedStatement> {
  const { parsed, parameters } = request;
  const schemas = readSchemas(request, scope, isLatest);
  const schemaOf = schemas instanceof Promise ? await schemas : schemas;
  const nowMs = scope.clock.wallMs();
  try {
    const binding = bindCall(request, { parameters, nowMs, types: toFieldTypes(schemaOf) }, pacing);
    const bound = binding instanceof Promise ? await binding : binding;
    const { fields, declared } = bound;
    // An earlier revision can have rows of an earlier schema.
    const isHistorical = (scope.request.revision ?? 0) !== 0 && scope.transaction === undefined;
    const error = isHistorical ? undefined : findFieldError(parsed.text, fields, schemaOf, parameters);
    if (error !== undefined) throw error;
    const granted = new Map<string, GrantedRows>();
    const tables: NonNullable<PinnedBindings['tables']>[number][] = [];
    for (const [keyspace, rows] of request.granted) {
      const { keyspaceId, key } = schemaOf(keyspace);
      granted.set(keyspace, { ...rows, keyspaceId });
      if (key !== undefined) tables.push({ keyspace, key: key.map(({ name, type }) => ({ name, type })) });
    }
    return {
      ...request,
      granted,
      bound,
      pinned: { nowMs, ...declared, ...(tables.length > 0 && { tables }) },
    };
  } catch (error) {
    if (isLatest || !(await isSchemaError(error, request, pacing))) throw error;
    return bindCurrent(request, scope, pacing, true);
  }
}

/** Whether the binder has refused a statement that could be valid with other schemas. */
export async function isSchemaError(
  error: unknown,
  { parsed, parameters }: ParsedRequest,
  pacing: Pacing,
): Promise<boolean> {
  return (
    error instanceof QueryError &&
    bindPaced(parsed, { parameters, nowMs: 0, types: undefined }, pacing).then(
      () => true,
      () => false,
    )
  );
}

/** It is no promise if all schemas are cached. */
function readSchemas(
  { parsed, granted }: ParsedRequest,
  scope: RequestScope,
  isLatest: boolean,
): SchemaLookup | Promise<SchemaLookup> {
  const { kind } = parsed.statement;
  const consistency = kind === 'select' || kind === 'join' ? scope.request.consistency : Consistency.strong;
  const found: ReturnType<SchemaCatalog['get']>[] = [];
  for (const { keyspace, keys } of granted.values()) {
    const key = keys?.at(0)?.start.subarray(0, KEY_BYTES_MAX) ?? EMPTY_BYTES;
    const request = { keyspace, key, consistency, isLatest, deadlineMs: remainingMs(scope) };
    found.push(scope.schemas?.get(request) ?? NO_SCHEMA);
  }
  const toLookup =
    (schemas: readonly KeyspaceSchema[]): SchemaLookup =>
    (keyspace) =>
      schemas[parsed.keyspaces.indexOf(keyspace)] ?? NO_SCHEMA;
  return found.every((schema): schema is KeyspaceSchema => !(schema instanceof Promise))
    ? toLookup(found)
    : Promise.all(found.map(async (schema) => schema)).then(toLookup);
}

/** Binding cannot pause, so it gets a turn of its own after other long work. @throws QueryError, CostError */
export async function bindPaced(
  parsed: ParsedQuery,
  bindings: Bindings,
  pacing: Pacing,
  block?: QueryBlock,
): Promise<BoundStatement> {
  if (pacing.isOver) await pacing.wait();
  const values = [...bindings.parameters, ...(bindings.results?.values() ?? [])];
  pacing.charge(values.reduce((sum, { text }) => sum + text.length, TEXT_STEPS * parsed.text.length));
  const bound = bindStatement(parsed, bindings, block);
  if (pacing.isOver) await pacing.wait();
  return bound;
}
