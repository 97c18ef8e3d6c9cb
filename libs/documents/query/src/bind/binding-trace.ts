import {
  CostError,
  type ExpressionType,
  fitsPlaceholder,
  isNull,
  type Literal,
  literal,
  type Pacing,
  type Placeholder,
  placeholderLiteral,
  toJsonText,
  typeName,
  type TypeName,
  type Value,
  valueSteps,
  WorkBudget,
} from '@holdfast/expression';
import type { Bindings, FieldTypes } from './bindings.ts';

/** The smallest size of a placeholder, in the steps of its value, and the factor between two sizes. */
const PLACEHOLDER_STEPS_MIN = 512;
const PLACEHOLDER_GROWTH = 4;
/** The memory of one value or question, in bytes, and the steps to repeat it, both without those for its size. */
const ITEM_BYTES = 400;
const ITEM_STEPS = 50;

/** What differs between the calls of a statement. */
export type CallInputs = Pick<Bindings, 'parameters' | 'nowMs'>;

export interface TracedBindings extends Bindings {
  /** For a plan that further calls can use: the parameters and the time become its placeholders. */
  readonly trace?: BindingTrace;
}

/** It must depend on its arguments alone, because later calls repeat it. */
type Compute<T> = (operands: readonly Value[], budget: WorkBudget) => T;

/** One value that depends on the call. */
class TracedValue implements Placeholder {
  readonly trace: BindingTrace;
  readonly index: number;
  readonly typeName: TypeName;
  readonly stepsMax: number;
  readonly compute: (earlier: readonly Value[], inputs: CallInputs, budget: WorkBudget) => Value;
  /** In the traced call. */
  readonly value: Value;
  /** The plan is valid for this value only. Booleans and NULL always decide it, because conditions are simplified with them. */
  isDecisive: boolean;

  constructor(trace: BindingTrace, index: number, value: Value, compute: TracedValue['compute']) {
    this.trace = trace;
    this.index = index;
    this.value = value;
    this.compute = compute;
    this.typeName = typeName(value);
    this.isDecisive = isNull(value) || typeof value === 'boolean';
    let stepsMax = PLACEHOLDER_STEPS_MIN;
    while (stepsMax < valueSteps(value)) stepsMax *= PLACEHOLDER_GROWTH;
    this.stepsMax = stepsMax;
  }

  toLiteral(at: number, type: ExpressionType | undefined): Literal {
    if (this.isDecisive) return literal(at, this.value, type);
    return placeholderLiteral(at, this, type, () => {
      this.isDecisive = true;
      return this.value;
    });
  }

  accepts(value: Value): boolean {
    return this.isDecisive ? isSameValue(value, this.value) : fitsPlaceholder(value, this);
  }
}

/**
 * Records all that binding and planning one call have learned about its parameters, its time and its schemas, like the guards of a
 * tracing compiler. Another call has the same plan if it passes {@link replay} (ADR 0142).
 *
 * Whoever reads the value of a placeholder restricts the plan to that value. So the binder and the planner are correct without knowing
 * of the trace, and {@link deriveConstant} and {@link testConstants} only let more calls share a plan.
 */
export class BindingTrace {
  readonly #inputs: CallInputs;
  readonly #values: TracedValue[] = [];
  /** Whether other schemas give the same answers, by the questions. */
  readonly #answers = new Map<string, (types: FieldTypes) => boolean>();
  /** That of the binder, which the computations share with its other work. */
  #budget: WorkBudget | undefined;
  /** The positions of the values that the plan contains, by their indexes. */
  readonly #positions = new Map<number, number>();

  constructor(inputs: CallInputs) {
    this.#inputs = inputs;
  }

  /** An estimate of its memory. */
  get bytes(): number {
    return this.#values.reduce(
      (sum, { stepsMax }) => sum + ITEM_BYTES + stepsMax,
      ITEM_BYTES * this.#answers.size,
    );
  }

  input(at: number, read: (inputs: CallInputs) => Value): Literal {
    return this.#add(read(this.#inputs), (_, inputs) => read(inputs)).toLiteral(at, undefined);
  }

  derive(operands: readonly Literal[], compute: Compute<Value>, budget: WorkBudget | undefined): TracedValue {
    this.#budget = budget ?? this.#budget;
    const sources = operands.map((operand) => findTraced(operand) ?? operand.value);
    const value = compute(
      sources.map((source) => (source instanceof TracedValue ? source.value : source)),
      budget ?? createBudget(),
    );
    return this.#add(value, (earlier, _, replayed) =>
      compute(
        sources.map((source) => (source instanceof TracedValue ? earlier[source.index] : source)),
        replayed,
      ),
    );
  }

  /** The same types, whose answers are recorded. */
  observe(types: FieldTypes): FieldTypes {
    const ask = <T>(question: readonly unknown[], answerWith: (types: FieldTypes) => T): T => {
      const answer = answerWith(types);
      const json = JSON.stringify(answer);
      this.#answers.set(JSON.stringify(question), (others) => {
        const other = answerWith(others);
        return other === answer || JSON.stringify(other) === json;
      });
      return answer;
    };
    return {
      findType: (field) => ask(['findType', field.keyspace, field.steps], (of) => of.findType(field)),
      declares: (...member) => ask(['declares', member], (of) => of.declares(...member)),
      isAccepted: (keyspace) => ask(['isAccepted', keyspace], (of) => of.isAccepted(keyspace)),
      findKey: (keyspace) => ask(['findKey', keyspace], (of) => of.findKey(keyspace)),
    };
  }

  /** After planning: a literal of the plan as a constant, or as a placeholder for its position in the result of {@link replay}. */
  settle(traced: Literal): Literal {
    const { at, type } = traced;
    const { index, isDecisive, value, typeName: name, stepsMax } = traced.placeholder as TracedValue;
    if (isDecisive) return literal(at, value, type);
    const position = this.#positions.get(index) ?? this.#positions.size;
    this.#positions.set(index, position);
    return placeholderLiteral(at, { position, typeName: name, stepsMax }, type);
  }

  /** The values of the placeholders for a call; undefined if it could have another plan, or an error. */
  replay(inputs: CallInputs, types: FieldTypes, pacing: Pacing): readonly Value[] | undefined {
    const traced = this.#inputs.parameters;
    if (inputs.parameters.length !== traced.length) return undefined;
    if (inputs.parameters.some(({ type }, i) => type !== traced[i].type)) return undefined;
    const values: Value[] = [];
    const budget = createBudget();
    try {
      budget.charge(this.#budget?.steps ?? 0);
      for (const one of this.#values) {
        const value = one.compute(values, inputs, budget);
        if (!one.accepts(value)) return undefined;
        values.push(value);
      }
    } catch (error) {
      if (error instanceof CostError) return undefined;
      throw error;
    } finally {
      pacing.charge(budget.steps + ITEM_STEPS * (values.length + this.#answers.size));
    }
    for (const isSame of this.#answers.values()) if (!isSame(types)) return undefined;
    const placed: Value[] = [];
    for (const index of this.#positions.keys()) placed.push(values[index]);
    return placed;
  }

  #add(value: Value, compute: TracedValue['compute']): TracedValue {
    const traced = new TracedValue(this, this.#values.length, value, compute);
    this.#values.push(traced);
    return traced;
  }
}

/** A constant that is computed from others. If one of those is a placeholder, each call computes it again. @throws CostError */
export function deriveConstant(
  at: number,
  operands: readonly Literal[],
  compute: Compute<Value>,
  { type, budget }: { readonly type?: ExpressionType | undefined; readonly budget?: WorkBudget } = {},
): Literal {
  const trace = operands.map(findTraced).find(Boolean)?.trace;
  if (trace !== undefined) return trace.derive(operands, compute, budget).toLiteral(at, type);
  const values = operands.map(({ value }) => value);
  return literal(at, compute(values, budget ?? createBudget()), type);
}

/** Tests constants. The plan then serves the calls for which the test has the same result. */
export function testConstants(operands: readonly Literal[], test: Compute<boolean>): boolean {
  return deriveConstant(0, operands, test).value === true;
}

/** The same constant at another position, or with another type. */
export function retypeConstant(at: number, constant: Literal, type: ExpressionType | undefined): Literal {
  return findTraced(constant)?.toLiteral(at, type) ?? literal(at, constant.value, type);
}

function findTraced({ placeholder }: Literal): TracedValue | undefined {
  return placeholder instanceof TracedValue ? placeholder : undefined;
}

function createBudget(): WorkBudget {
  return new WorkBudget('parsing the statement');
}

function isSameValue(a: Value, b: Value): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return Object.is(a, b);
  return a.constructor === b.constructor && toJsonText(a) === toJsonText(b);
}
