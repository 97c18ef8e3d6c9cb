import { CostError, type Pacing, STEPS_MAX } from '@holdfast/expression';
import { bindStatement, type BoundStatement } from '../bind/bind-statement.ts';
import type { Bindings, FieldTypes } from '../bind/bindings.ts';
import {
  completePlan,
  isCompound,
  planGenerically,
  type PlannedStatement,
} from '../change/plan-statement.ts';
import type { ParsedQuery } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { TEXT_STEPS } from '../language/token-stream.ts';
import { BindingTrace } from '../bind/binding-trace.ts';
import { FairCache } from '../message/fair-cache.ts';
import { type PreparedCall, PreparedSelect } from '../execute/prepared-select.ts';
import { Template } from '../plan/template.ts';

/** Limits for the statements of all tenants of a gateway or client. */
const CACHE_LIMITS = { entriesMax: 4096, bytesMax: 32 * 1024 * 1024 };
/** A call with a longer text, or with longer parameters, is planned by itself. Both are in characters. */
const TEXT_CHARS_MAX = 8192;
const PARAMETERS_CHARS_MAX = 32 * 1024;
/** A plan with more memory is not cached, in bytes. */
const PLAN_BYTES_MAX = 1024 * 1024;
/** Most plans of one text. */
const PLANS_MAX = 8;
/** When a text has no room for further plans, or has failed, only one of so many calls that no plan serves is traced. */
const CALLS_PER_TRACE = 32;
/** An estimate of the memory for the syntax of one character, in bytes. A plan has about one byte for each of its steps. */
const CHAR_BYTES = 64;

/** The plan of one call, and what the binder has found out about its fields. */
export interface FilledPlan extends Omit<BoundStatement, 'statement'> {
  readonly planned: PlannedStatement;
  /** For a SELECT. */
  readonly call: PreparedCall | undefined;
}

interface GenericPlan {
  readonly found: Omit<BoundStatement, 'statement'>;
  readonly trace: BindingTrace;
  readonly template: Template<PlannedStatement>;
  readonly prepared: PreparedSelect | undefined;
  readonly bytes: number;
}

type CallBindings = Bindings & { readonly types: FieldTypes };

/** How often the work for statements has been done, or saved. */
export interface PlanCounters {
  /** Calls for which a plan has been made and cached. */
  prepared: number;
  /** Calls that have used the plan of an earlier one. */
  reused: number;
  /** Cached plans whose expressions have been compiled. */
  compiled: number;
}

/** The statements of recent calls, by tenant and text (ADR 0142). It has nothing that depends on rights. */
export class PlanCache {
  readonly counters: PlanCounters = { prepared: 0, reused: 0, compiled: 0 };
  readonly #statements = new FairCache<CachedStatement>(CACHE_LIMITS);

  find(tenant: number, text: string): CachedStatement | undefined {
    return this.#statements.get(tenant, text);
  }

  /** Undefined for a statement whose plan depends on the rows that it reads, or that is too long. */
  add(tenant: number, parsed: ParsedQuery): CachedStatement | undefined {
    const { text, statement } = parsed;
    if (text.length > TEXT_CHARS_MAX || isCompound(parsed)) return undefined;
    if (statement.kind === 'insert' && statement.source !== undefined) return undefined;
    const cached: CachedStatement = new CachedStatement(parsed, this.counters, (bytes) =>
      this.#statements.set(tenant, text, cached, CHAR_BYTES * text.length + bytes),
    );
    this.#statements.set(tenant, text, cached, CHAR_BYTES * text.length);
    return cached;
  }
}

/** The plans of one text. Each serves the calls that pass its trace. */
export class CachedStatement {
  readonly parsed: ParsedQuery;
  readonly #counters: PlanCounters;
  readonly #store: (bytes: number) => void;
  /** The newest one first. */
  #plans: readonly GenericPlan[] = [];
  #callsUntilTrace = 0;
  /** The plans that have been made since a call has last reused one. */
  #unusedPlans = 0;

  /** @param store is called whenever the memory of the plans has changed */
  constructor(parsed: ParsedQuery, counters: PlanCounters, store: (bytes: number) => void) {
    this.parsed = parsed;
    this.#counters = counters;
    this.#store = store;
  }

  /** Undefined if the call has to be bound and planned by itself, which also reports its errors. */
  plan(bindings: CallBindings, pacing: Pacing): FilledPlan | undefined {
    const chars = bindings.parameters.reduce((sum, { text }) => sum + text.length, 0);
    if (chars > PARAMETERS_CHARS_MAX) return undefined;
    for (const plan of this.#plans) {
      const filled = fill(plan, bindings, chars, pacing);
      if (filled === undefined) continue;
      this.#counters.reused++;
      this.#unusedPlans = 0;
      return filled;
    }
    if (this.#callsUntilTrace-- > 0) return undefined;
    const plan = this.#trace(bindings, chars, pacing);
    // The value of a parameter decides the plan, such as the array of `ANY($1)`. Each kept plan would only cost its replay.
    const isFutile = ++this.#unusedPlans > PLANS_MAX;
    if (plan === undefined || isFutile || this.#plans.length + 1 >= PLANS_MAX)
      this.#callsUntilTrace = CALLS_PER_TRACE - 1;
    if (plan === undefined) return undefined;
    this.#counters.prepared++;
    this.#plans = [plan, ...this.#plans.slice(0, isFutile ? 0 : PLANS_MAX - 1)];
    this.#store(this.#plans.reduce((sum, { bytes }) => sum + bytes, 0));
    return fill(plan, bindings, chars, pacing);
  }

  #trace(bindings: CallBindings, chars: number, pacing: Pacing): GenericPlan | undefined {
    const { text } = this.parsed;
    const trace = new BindingTrace({ parameters: bindings.parameters, nowMs: bindings.nowMs });
    pacing.charge(TEXT_STEPS * text.length + chars);
    try {
      const types = trace.observe(bindings.types);
      const { statement, ...found } = bindStatement(this.parsed, { ...bindings, types, trace });
      const planned = planGenerically(text, statement);
      const { steps } = planned.plan;
      pacing.charge(steps);
      const bytes = steps + trace.bytes + CHAR_BYTES * text.length + 4 * chars;
      if (bytes > PLAN_BYTES_MAX) return undefined;
      const template = new Template(new Template(planned).map((traced) => trace.settle(traced)));
      const prepared =
        planned.kind === 'select' ? new PreparedSelect(template.body.plan, this.#counters) : undefined;
      return { trace, template, prepared, found, bytes };
    } catch (error) {
      // A placeholder costs as much as its largest value, so the call itself may be within the limits.
      if (error instanceof CostError) pacing.charge(STEPS_MAX);
      else if (!(error instanceof QueryError)) throw error;
      return undefined;
    }
  }
}

function fill(
  { trace, template, prepared, found }: GenericPlan,
  bindings: CallBindings,
  chars: number,
  pacing: Pacing,
): FilledPlan | undefined {
  pacing.charge(chars);
  const values = trace.replay(bindings, bindings.types, pacing);
  return (
    values && {
      planned: completePlan(template.fill(values)),
      call: prepared && { prepared, values },
      fields: found.fields,
      declared: found.declared,
      columns: found.columns,
    }
  );
}
