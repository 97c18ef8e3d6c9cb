import { fitsPlaceholder, type Placeholder, type Value } from '@holdfast/expression';
import { QueryRequestError } from '../bind/bindings.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import { FairCache } from './fair-cache.ts';
import { type PreparedCall, PreparedSelect } from '../execute/prepared-select.ts';
import { Template } from '../plan/template.ts';
import { decodeGenericPlan, decodePlan, encodePlan, toProgramDigest } from './plan-codec.ts';

/** Limits for the programs of all tenants of a node. */
const CACHE_LIMITS = { entriesMax: 4096, bytesMax: 32 * 1024 * 1024 };
/** A program takes about one byte for each of its steps, and so many for each character of its JSON. */
const CHAR_BYTES = 8;

interface Program {
  readonly template: Template<SelectPlan>;
  readonly placeholders: readonly Required<Placeholder>[];
  readonly prepared: PreparedSelect;
}

/** The verified programs of prepared statements in a node, by tenant and digest (ADR 0142). */
export class ProgramCache {
  /** Programs that were verified, those that were compiled, and requests that lacked an unknown one. */
  readonly counters = { verified: 0, compiled: 0, missed: 0 };
  readonly #programs = new FairCache<Program>(CACHE_LIMITS);

  /**
   * The plan of one call; undefined if the request has to be sent again with its program.
   *
   * @param json the program, if the request has it
   * @throws QueryRequestError, CostError
   */
  fill(
    tenant: number,
    digest: string,
    json: unknown,
    values: readonly Value[],
  ): { readonly plan: SelectPlan; readonly call?: PreparedCall } | undefined {
    const program = this.#programs.get(tenant, digest) ?? this.#add(tenant, digest, json);
    if (program === undefined) return undefined;
    const plan = program.template.fill(values);
    if (program.placeholders.every((one) => fitsPlaceholder(values[one.position], one)))
      return { plan, call: { prepared: program.prepared, values } };
    // The verification has assumed the types and sizes of the placeholders.
    return { plan: decodePlan(encodePlan(plan)) };
  }

  #add(tenant: number, digest: string, json: unknown): Program | undefined {
    if (json === undefined) {
      this.counters.missed++;
      return undefined;
    }
    const { plan, placeholders } = decodeGenericPlan(json);
    const text = JSON.stringify(json);
    if (toProgramDigest(text) !== digest) throw new QueryRequestError('the program has another digest');
    this.counters.verified++;
    const program = {
      template: new Template(plan),
      placeholders,
      prepared: new PreparedSelect(plan, this.counters),
    };
    this.#programs.set(tenant, digest, program, plan.steps + CHAR_BYTES * text.length);
    return program;
  }
}
