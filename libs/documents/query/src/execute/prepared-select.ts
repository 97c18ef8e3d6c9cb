import type { Value } from '@holdfast/expression';
import { CompiledSelect } from './compiled-select.ts';
import type { SelectPlan } from '../plan/select-plan.ts';

/** One call of a prepared SELECT. */
export interface PreparedCall {
  readonly prepared: PreparedSelect;
  /** By the positions of the placeholders. */
  readonly values: readonly Value[];
}

/** The plan of a SELECT with placeholders, as a coordinator or a node keeps it. */
export class PreparedSelect {
  readonly plan: SelectPlan;
  /** In a coordinator: the number of its requests to ranges so far. */
  requests = 0;
  /** In a coordinator: that of its program, from the second request on. */
  digest: string | undefined;
  readonly #counters: { compiled: number };
  /** For callers who see all rows, and for the others. */
  readonly #compiled: (CompiledSelect | undefined)[] = [undefined, undefined];

  constructor(plan: SelectPlan, counters: { compiled: number }) {
    this.plan = plan;
    this.#counters = counters;
  }

  compile(hidesKeys: boolean): CompiledSelect {
    const variant = Number(hidesKeys);
    const known = this.#compiled[variant];
    if (known !== undefined) return known;
    this.#counters.compiled++;
    const forget = (): void => void (this.#compiled[variant] = undefined);
    return (this.#compiled[variant] = new CompiledSelect(this.plan, hidesKeys, forget));
  }
}

/** Aggregates are compiled for each request, because their functions remember the values of earlier rows. */
export function compileSelect(
  plan: SelectPlan,
  hidesKeys: boolean,
  call: PreparedCall | undefined,
): CompiledSelect {
  return call === undefined || plan.kind === 'groups'
    ? new CompiledSelect(plan, hidesKeys)
    : call.prepared.compile(hidesKeys);
}
