import {
  compileAssignment,
  Compiler,
  CostError,
  type Expression,
  FieldList,
  findExpression,
  listConjuncts,
  listOperands,
  MismatchError,
  RowView,
  type Test,
  type Write,
} from '@holdfast/expression';
import type { SelectItem } from '../language/ast.ts';
import { listAlternatives } from '../plan/access-path.ts';
import { formatFailedRow, isChangeQuery } from '../plan/change-query.ts';
import { createResultCompiler } from '../plan/insert-query.ts';
import { fieldsUsed, listRowExpressions, type SelectPlan } from '../plan/select-plan.ts';
import { OrderKeys } from './order-keys.ts';
import { ROW_CHARS_MAX } from './result-size.ts';
import { RowGrouper } from './row-grouper.ts';

/** The steps of a `WorkBudget` that one operator takes with small values. */
const OPERATOR_STEPS = 20;
/** After a page with more steps, the buffers of the functions can be too large to keep. */
const KEPT_STEPS_MAX = 32 * 1024;

/**
 * The expressions of a plan as functions of one view. Several calls can use them in turn, because nothing is kept from one row to
 * the next: each sets the `parameters` of the view before it evaluates a row.
 */
export class CompiledSelect {
  readonly fields: FieldList = new FieldList();
  readonly view: RowView;
  readonly where: Test;
  /** The parts of the condition that can be tested before a row is read. */
  readonly keyTests: readonly Test[];
  /** The conditions that can be branches of a union, in the order of `listAlternatives`. */
  readonly sides: readonly Test[];
  readonly orderKeys: OrderKeys;
  readonly columns: ReturnType<typeof compileColumns>;
  readonly grouper: RowGrouper | undefined;
  /** See `Wanted.fields`. */
  readonly usedFields: ReadonlySet<string> | undefined;
  /** What the operators cost for each row, whatever its values are. */
  readonly rowSteps: number;
  readonly #onGrown: (() => void) | undefined;
  /** Of the current row of a change. */
  #mismatch: MismatchError | undefined;

  /**
   * @param hidesKeys the caller cannot see all rows
   * @param onGrown is called when it may hold too much memory to be kept for further calls
   */
  constructor(plan: SelectPlan, hidesKeys: boolean, onGrown?: () => void) {
    this.#onGrown = onGrown;
    const compiler = new Compiler(this.fields);
    const isRows = plan.kind === 'rows';
    const outputs = isRows
      ? [...plan.items, ...plan.orderBy].map(({ expression }) => expression)
      : listRowExpressions(plan);
    const expressions = plan.where === undefined ? outputs : [plan.where, ...outputs];
    this.usedFields = fieldsUsed(expressions);
    this.rowSteps = OPERATOR_STEPS * countOperators(expressions);
    if (plan.where === undefined) this.where = () => true;
    else this.where = isChangeQuery(plan) ? this.#compileChange(plan.where) : compiler.test(plan.where);
    // Only the whole condition tells whether a mismatch matters, and a part can be tested for a row that the caller cannot see.
    const unchecked = new Compiler(this.fields, { checks: 'none' });
    // Nothing may be evaluated for a key that the caller cannot see.
    this.keyTests = listConjuncts(hidesKeys ? undefined : plan.where)
      .filter(isFunctionOfKey)
      .map((one) => unchecked.test(one));
    this.sides = listAlternatives(plan.where)
      .flat()
      .map((side) => unchecked.test(side));
    this.orderKeys = new OrderKeys(compiler, isRows ? plan.orderBy : []);
    this.columns = isRows ? compileColumns(plan.items, this.fields) : [];
    this.grouper = isRows ? undefined : new RowGrouper(plan, this.fields);
    // Created last, because compiling the expressions adds the fields.
    this.view = new RowView(this.fields);
  }

  #compileChange(where: Expression): Test {
    const test = new Compiler(this.fields, { checks: 'change' }).test(where);
    return (view) => {
      this.#mismatch = undefined;
      try {
        return test(view);
      } catch (error) {
        if (!(error instanceof MismatchError)) throw error;
        this.#mismatch = error;
        return true;
      }
    };
  }

  /** The result for the current row, which has passed {@link where}. @throws CostError, MismatchError */
  formatRow(): string {
    if (this.#mismatch === undefined) return objectText(this.columns, this.view);
    return formatFailedRow(this.view.row.key, this.#mismatch);
  }

  /** Call this after each page. @param steps of all its rows */
  release(steps: number): void {
    this.view.clear();
    if (steps > KEPT_STEPS_MAX) this.#onGrown?.();
  }
}

function countOperators(expressions: readonly Expression[]): number {
  return expressions.reduce(
    (sum, one) => sum + (one.kind === 'literal' ? 0 : 1 + countOperators(listOperands(one))),
    0,
  );
}

/** A missing value is omitted. @throws CostError */
export function objectText(
  columns: readonly (readonly [name: string, write: Write])[],
  view: RowView,
): string {
  let text = '';
  for (const [name, write] of columns) {
    const value = write(view);
    if (value !== undefined) text += `${text === '' ? '' : ','}${name}:${value}`;
    if (text.length > ROW_CHARS_MAX) {
      throw new CostError(`a row of the result has more than ${ROW_CHARS_MAX} characters: select less of it`);
    }
  }
  return `{${text}}`;
}

export function compileColumns(
  items: readonly SelectItem[],
  fields: FieldList,
): readonly (readonly [name: string, write: Write])[] {
  const compiler = createResultCompiler(items, fields);
  return items.map(({ name, expression, isAssigned }) => [
    JSON.stringify(name),
    isAssigned === true ? compileAssignment(expression, fields) : compiler.json(expression),
  ]);
}

/** Whether a condition calls a function and needs nothing of a row but its key. The planner handles plain comparisons of keys. */
function isFunctionOfKey(condition: Expression): boolean {
  const needsRow = (part: Expression): boolean =>
    part.kind === 'path' || part.kind === 'variable' || (part.kind === 'column' && part.name !== '_key');
  return (
    findExpression(condition, needsRow) === undefined &&
    findExpression(condition, ({ kind }) => kind === 'call') !== undefined
  );
}
