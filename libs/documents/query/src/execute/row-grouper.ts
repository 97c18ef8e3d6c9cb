import {
  bytesToGroupKey,
  Compiler,
  type Evaluate,
  type FieldList,
  findCollation,
  isArray,
  type RowView,
  toGroupKey,
  toJsonText,
  toOrderedBytes,
  UnnestVariable,
  type Value,
  visitElements,
} from '@holdfast/expression';
import { type Collation, ORDERED_BYTES_MAX, Tag } from '@holdfast/index';
import { createResultCompiler } from '../plan/insert-query.ts';
import type { GroupsPlan } from '../plan/select-plan.ts';
import type { Groups } from './groups.ts';
import { OrderKeys } from './order-keys.ts';

/** Steps to find the group of an element, and for each of its values, besides those for their characters. */
const ELEMENT_STEPS = 100;
const VALUE_STEPS = 50;
/** Steps for each character of a value that a group keeps: it is sent to the coordinator and decoded there. */
const KEPT_CHAR_STEPS = 2;

/** The group keys of this many strings, of at most this length, are remembered. */
const KNOWN_KEYS_MAX = 2048;
const KNOWN_CHARS_MAX = 64;

type Add = (view: RowView, groups: Groups) => void;

/** Adds the rows of a partition to their groups. */
export class RowGrouper {
  /** Adds the current row of the view. @throws CostError */
  readonly add: Add;
  readonly #compiler: Compiler;
  /** For the expressions that only select and order rows. */
  readonly #selector: Compiler;
  #operands: readonly Evaluate[] = [];
  readonly #knownKeys = { time: new Map<string, string>(), binary: new Map<string, string>() };

  constructor(plan: GroupsPlan, fields: FieldList) {
    this.#compiler = createResultCompiler(plan.items, fields);
    this.#selector = new Compiler(fields);
    const compileAdd = (): Add =>
      plan.first === undefined ? this.#toGroup(plan) : this.#asFirst(plan, plan.first);
    this.add = plan.unnest === undefined ? compileAdd() : this.#forElements(plan, plan.unnest, compileAdd);
  }

  /** Whether an index has the whole operand of the first aggregate. It does not order the values that it truncates. */
  isOrderedByIndex(view: RowView, collation: Collation): boolean {
    const value = this.#operands[0](view);
    const ordered = toOrderedBytes(value, collation);
    return ordered[0] > Tag.null && ordered.length < ORDERED_BYTES_MAX;
  }

  #toGroup({ groupBy, aggregates }: GroupsPlan): Add {
    const compiler = this.#compiler;
    const keys = groupBy.map((expression) => compiler.operand(expression));
    const collations = groupBy.map((expression) => findCollation(expression));
    const operands = aggregates.map(({ name, operand }) => {
      if (operand === undefined) return () => true;
      if (name === 'MIN' || name === 'MAX') return compiler.ranked(operand);
      return name === 'SUM' || name === 'AVG' ? compiler.summed(operand) : compiler.operand(operand);
    });
    this.#operands = operands;
    // These are reused for all rows.
    const values = keys.map((): Value => null);
    const added = operands.map((): Value => null);
    const readValues = (): readonly (string | null)[] => values.map((value) => toJsonText(value) ?? null);
    return (view, groups) => {
      let key = '';
      for (let i = 0; i < keys.length; i++) values[i] = keys[i](view) ?? null;
      for (let i = 0; i < keys.length; i++) key += this.#keyOf(values[i] ?? null, collations[i], view);
      for (let i = 0; i < operands.length; i++) added[i] = operands[i](view);
      groups.add(key, readValues, added);
    };
  }

  /** Most rows repeat the short strings of earlier ones. */
  #keyOf(value: Exclude<Value, undefined>, collation: Collation, { budget }: RowView): string {
    if (typeof value !== 'string' || value.length > KNOWN_CHARS_MAX)
      return toGroupKey(value, collation, budget);
    const known = this.#knownKeys[collation];
    let key = known.get(value);
    if (key !== undefined) return key;
    key = toGroupKey(value, collation, budget);
    if (known.size < KNOWN_KEYS_MAX) known.set(value, key);
    return key;
  }

  #asFirst({ groupBy }: GroupsPlan, { on, orderBy }: NonNullable<GroupsPlan['first']>): Add {
    const keys = on.map((expression) => this.#selector.operand(expression));
    const order = new OrderKeys(this.#selector, orderBy);
    const columns = groupBy.map((expression) => this.#compiler.json(expression));
    return (view, groups) => {
      const key = keys
        .map((evaluate, i) => toGroupKey(evaluate(view) ?? null, findCollation(on[i]), view.budget))
        .join('');
      groups.keepFirst(key, bytesToGroupKey(order.encodeWhole(view), view.budget), () =>
        columns.map((write) => {
          const json = write(view);
          view.budget.charge(KEPT_CHAR_STEPS * (json?.length ?? 0));
          return json ?? null;
        }),
      );
    };
  }

  /** A row without an array has no elements, as in a CROSS JOIN. */
  #forElements(
    plan: GroupsPlan,
    { array, where }: NonNullable<GroupsPlan['unnest']>,
    compileAdd: () => Add,
  ): Add {
    const compiler = this.#selector;
    const list = compiler.value(array);
    const [test, testSteps] = compiler.repeated(() => where && compiler.test(where));
    const [add, expressionSteps] = compiler.repeated(compileAdd);
    const values = plan.groupBy.length + plan.aggregates.length + (plan.first?.on.length ?? 0);
    const addSteps = ELEMENT_STEPS + VALUE_STEPS * values + expressionSteps;
    return (view, groups) => {
      const elements = list(view);
      if (!isArray(elements)) return;
      let position = 0;
      visitElements(elements, view.budget, (element) => {
        view.variables[UnnestVariable.element] = element;
        view.variables[UnnestVariable.position] = position++;
        view.budget.charge(testSteps);
        if (test !== undefined && test(view) !== true) return true;
        view.budget.charge(addSteps);
        add(view, groups);
        return true;
      });
    };
  }
}
