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
import type { Place } from './given-values.ts';
import type { Fail } from './type-checker.ts';
import { affectsResults, toArrayType, toElementType, withType } from './types.ts';

/**
 * Most characters of the names of the times, durations and decimals of a statement, and of its other typed fields.
 *
 * Cursors contain them.
 */
const NAMES_CHARS_MAX = 8192;

/** Where the value of an expression is in the documents. With `isList`, it is the array of all values there, as after `[*]`. */
interface Origin extends FieldName {
  readonly isList: boolean;
  /** The path begins with `_value`, so the schema need not declare it. */
  readonly isExplicit?: boolean | undefined;
  /** The value can also be another one, as for `COALESCE`. */
  readonly isInherited?: boolean;
}

/** Gives fields, and the variables that stand for their elements, the types that the schemas declare. */
export class FieldBinder {
  /** The fields that have been bound, apart from those that are written from `_value`. */
  readonly fields: NamedField[] = [];
  /** The types that the schemas have given, by {@link encodeFieldName}. */
  readonly declared: Map<string, ExpressionType> = new Map();
  readonly #types: FieldTypes | undefined;
  readonly #fail: Fail;
  readonly #defaultKeyspace: string | undefined;
  readonly #origins = new Map<Expression, Origin>();
  /** By their numbers. */
  #variables: ReadonlyMap<
    number,
    { readonly origin: Origin | undefined; readonly type: ExpressionType | undefined }
  > = new Map();
  readonly #chars = { affecting: 0, others: 0 };

  /** @param defaultKeyspace for a condition that stands alone */
  constructor(types: FieldTypes | undefined, fail: Fail, defaultKeyspace: string | undefined) {
    this.#types = types;
    this.#fail = fail;
    this.#defaultKeyspace = defaultKeyspace;
  }

  reference(syntax: Syntax & { readonly kind: 'column' | 'path' }): Expression {
    const { at, table, keyspace = this.#defaultKeyspace, qualifier, isExplicit } = syntax;
    const column = syntax.kind === 'column' ? syntax.name : syntax.path.length === 0 ? '_value' : undefined;
    if (
      column !== undefined &&
      keyspace !== undefined &&
      qualifier === undefined &&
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
      : this.#locate(path, { keyspace, steps: syntax.path, isList: false, isExplicit });
  }

  member(operand: Expression, steps: readonly Step[]): Expression {
    const member: Expression = { kind: 'member', at: operand.at, operand, steps };
    const origin = this.#origins.get(operand);
    const isList = steps.includes(ALL_ELEMENTS);
    if (origin?.isList === false)
      return this.#locate(member, { ...origin, steps: [...origin.steps, ...steps], isList });
    return withType(
      member,
      steps.length > 1 ? undefined : isList ? operand.type : toElementType(operand.type),
    );
  }

  variable({ at, variable, name, isExplicit }: Syntax & { readonly kind: 'variable' }): Expression {
    const { origin, type } = this.#variables.get(variable) ?? {};
    const expression = withType({ kind: 'variable', at, variable, name }, type);
    if (origin !== undefined) this.#origins.set(expression, isExplicit ? { ...origin, isExplicit } : origin);
    return expression;
  }

  /** An expression whose value is that of one of its operands, such as `COALESCE(items, [])`, has the origin of the first field. */
  inherit(result: Expression, operands: readonly Expression[]): Expression {
    const origin = operands.map((operand) => this.#origins.get(operand)).find(Boolean);
    if (origin !== undefined) this.#origins.set(result, { ...origin, isInherited: true });
    return result;
  }

  /** Where the value of an expression belongs; undefined unless it is a field whose names the schema must declare. */
  findPlace(expression: Expression, use: Place['use']): Place | undefined {
    const origin = this.#origins.get(expression);
    if (origin === undefined || origin.isExplicit === true || origin.steps.length === 0) return undefined;
    const { keyspace, steps, isList, isInherited } = origin;
    return { keyspace, steps, isList, use: use === 'compared' && isInherited === true ? 'related' : use };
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
    const origin = whole && {
      ...whole,
      steps: whole.isList ? whole.steps : [...whole.steps, ALL_ELEMENTS],
      isList: false,
    };
    const type = toElementType(array.type) ?? (origin && this.findType(origin));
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
    if (steps.length > 0 && origin.isExplicit !== true) this.fields.push({ keyspace, steps, at: field.at });
    const type = this.findType(origin);
    const typed = withType(field, origin.isList ? toArrayType(type) : type);
    this.#origins.set(typed, origin);
    return typed;
  }

  /** The type that the schema declares for a field. */
  findType(field: FieldName): ExpressionType | undefined {
    const type = this.#types?.findType(field);
    if (type === undefined) return undefined;
    const name = encodeFieldName(field);
    if (this.declared.has(name)) return type;
    const kind = affectsResults(type) ? 'affecting' : 'others';
    if ((this.#chars[kind] += name.length) <= NAMES_CHARS_MAX) this.declared.set(name, type);
    else if (kind === 'affecting')
      throw new CostError(
        `the names of the times, durations and decimals in a statement have at most ${NAMES_CHARS_MAX} characters together`,
      );
    return type;
  }
}
