import {
  ALL_ELEMENTS,
  CostError,
  type Expression,
  type ExpressionType,
  FIELD_STEPS_MAX,
  type Step,
  UnnestVariable,
} from '@holdfast/expression';
import { formatPath } from '@holdfast/index';
import type { Syntax } from '../language/ast.ts';
import { encodeFieldName, type FieldName, type FieldTypes, type NamedField } from './bindings.ts';
import { type Fail, findElementType, withType } from './type-rules.ts';

/** Most characters of the names of the fields of a statement that its schemas declare as times. Cursors contain them. */
const TIME_NAMES_CHARS_MAX = 8192;

/** Where the value of an expression is in the documents. With `isList`, it is the array of all values there, as after `[*]`. */
interface Origin extends FieldName {
  readonly isList: boolean;
}

/** Gives fields, and the variables that stand for their elements, the types that the schemas declare. */
export class FieldBinder {
  /** The fields that have been bound. */
  readonly fields: NamedField[] = [];
  /** See `PinnedBindings.times`. */
  readonly times: Set<string> = new Set();
  readonly #types: FieldTypes | undefined;
  readonly #fail: Fail;
  readonly #defaultKeyspace: string | undefined;
  readonly #origins = new Map<Expression, Origin>();
  /** By their numbers. */
  #variables: ReadonlyMap<
    number,
    { readonly origin: Origin | undefined; readonly type: ExpressionType | undefined }
  > = new Map();
  #timeChars = 0;

  /** @param defaultKeyspace for a condition that stands alone */
  constructor(types: FieldTypes | undefined, fail: Fail, defaultKeyspace: string | undefined) {
    this.#types = types;
    this.#fail = fail;
    this.#defaultKeyspace = defaultKeyspace;
  }

  reference(syntax: Syntax & { readonly kind: 'column' | 'path' }): Expression {
    const { at, table, keyspace = this.#defaultKeyspace, isQualified = false } = syntax;
    const column = syntax.kind === 'column' ? syntax.name : syntax.path.length === 0 ? '_value' : undefined;
    if (
      column !== undefined &&
      keyspace !== undefined &&
      !isQualified &&
      this.#types?.declares(keyspace, column) === true
    )
      this.#fail(
        at,
        `${column} is ambiguous, because the schema declares such a field: write _value.${column} for the field, or in a statement ${formatPath([keyspace, column])} for the column of the row`,
      );
    const place = table === undefined ? { at } : { at, table };
    if (syntax.kind === 'column')
      return withType(
        { kind: 'column', name: syntax.name, ...place },
        syntax.name === '_expires_at' ? 'time' : undefined,
      );
    const path: Expression = { kind: 'path', path: syntax.path, ...place };
    return keyspace === undefined
      ? path
      : this.#locate(path, { keyspace, steps: syntax.path, isList: false });
  }

  member(operand: Expression, steps: readonly Step[]): Expression {
    const member: Expression = { kind: 'member', at: operand.at, operand, steps };
    const origin = this.#origins.get(operand);
    const isList = steps.includes(ALL_ELEMENTS);
    if (origin?.isList === false)
      return this.#locate(member, { ...origin, steps: [...origin.steps, ...steps], isList });
    return withType(member, steps.length > 1 ? undefined : isList ? operand.type : findElementType(operand));
  }

  variable({ at, variable, name }: Syntax & { readonly kind: 'variable' }): Expression {
    const { origin, type } = this.#variables.get(variable) ?? {};
    const expression = withType({ kind: 'variable', at, variable, name }, type);
    if (origin !== undefined) this.#origins.set(expression, origin);
    return expression;
  }

  /** An expression whose value is that of one of its operands, such as `COALESCE(items, [])`, has the origin of the first field. */
  inherit(result: Expression, operands: readonly Expression[]): Expression {
    const origin = operands.map((operand) => this.#origins.get(operand)).find(Boolean);
    if (origin !== undefined) this.#origins.set(result, origin);
    return result;
  }

  /** The variables that `bind` declares end with it. */
  inScope<T>(bind: () => T): T {
    const outer = this.#variables;
    const result = bind();
    this.#variables = outer;
    return result;
  }

  declareElement(variable: number, array: Expression): void {
    const whole = this.#origins.get(array);
    const origin = whole && { ...(whole.isList ? whole : toElements(whole)), isList: false };
    const type = findElementType(array) ?? (origin && this.#findType(origin));
    this.#variables = new Map(this.#variables).set(variable, { origin, type });
  }

  /** For `ON CONFLICT DO UPDATE`. */
  declareExcluded(keyspace: string): void {
    this.#variables = new Map([
      [UnnestVariable.element, { origin: { keyspace, steps: [], isList: false }, type: undefined }],
    ]);
  }

  #locate(field: Expression, origin: Origin): Expression {
    const { keyspace, steps } = origin;
    // Nested quantifiers could otherwise make each of many fields very long.
    if (steps.length > FIELD_STEPS_MAX) this.#fail(field.at, `a path has at most ${FIELD_STEPS_MAX} steps`);
    if (steps.length > 0) this.fields.push({ keyspace, steps, at: field.at });
    const typed = withType(field, this.#findType(origin));
    this.#origins.set(typed, origin);
    return typed;
  }

  #findType(origin: Origin): ExpressionType | undefined {
    if (this.#isTime(origin)) return origin.isList ? 'times' : 'time';
    return !origin.isList && this.#isTime(toElements(origin)) ? 'times' : undefined;
  }

  #isTime(field: FieldName): boolean {
    if (this.#types?.isTime(field) !== true) return false;
    const name = encodeFieldName(field);
    if (!this.times.has(name)) this.#timeChars += name.length;
    if (this.#timeChars > TIME_NAMES_CHARS_MAX)
      throw new CostError(
        `the names of the times in a statement have at most ${TIME_NAMES_CHARS_MAX} characters together`,
      );
    this.times.add(name);
    return true;
  }
}

function toElements({ keyspace, steps }: FieldName): FieldName {
  return { keyspace, steps: [...steps, ALL_ELEMENTS] };
}
