import { DynamoDbError, invalid, malformed } from '../errors.ts';
import { IN_OPERANDS_MAX, ITEM_DEPTH_MAX } from '../limits.ts';
import {
  compareValues,
  isSetType,
  readValue,
  typeOf,
  type Value,
  VALUE_TYPES,
  ValueCount,
  type ValueType,
} from '../values/attribute-value.ts';
import type { Action, Condition, Operand, Path, Test } from './expression.ts';
import { findPathConflict } from './projection.ts';
import { RESERVED_WORDS } from './reserved-words.ts';
import {
  type CallSyntax,
  type ClauseSyntax,
  type ConditionSyntax,
  type OperandSyntax,
  parseExpression,
  type PathSyntax,
} from './syntax.ts';

/** The members of a request that define its `#name` and `:value` placeholders, before validation. */
export interface Placeholders {
  readonly ExpressionAttributeNames?: Readonly<Record<string, unknown>> | undefined;
  readonly ExpressionAttributeValues?: Readonly<Record<string, unknown>> | undefined;
}

/** Where each function can stand, and its number of operands. */
const FUNCTIONS: ReadonlyMap<string, readonly [place: Place, operands: number]> = new Map([
  ['attribute_exists', ['condition', 1]],
  ['attribute_not_exists', ['condition', 1]],
  ['attribute_type', ['condition', 2]],
  ['begins_with', ['condition', 2]],
  ['contains', ['condition', 2]],
  ['size', ['comparison', 1]],
  ['if_not_exists', ['update', 2]],
  ['list_append', ['update', 2]],
  ['+', ['update', 2]],
  ['-', ['update', 2]],
]);
type Place = 'condition' | 'comparison' | 'update';

const SCALARS: readonly ValueType[] = ['S', 'N', 'B'];
/** The types that the constant operands of an operator or a function can have. Default: any. */
const OPERAND_TYPES: Readonly<Partial<Record<string, readonly ValueType[]>>> = {
  '<': SCALARS,
  '<=': SCALARS,
  '>': SCALARS,
  '>=': SCALARS,
  BETWEEN: SCALARS,
  begins_with: ['S', 'B'],
  attribute_type: ['S'],
  list_append: ['L'],
  '+': ['N'],
  '-': ['N'],
};

/** Parses the expressions of one request, and resolves their placeholders. Every method throws a DynamoDbError. */
export class Binder {
  readonly #names = new Map<string, string>();
  readonly #values = new Map<string, Value>();
  readonly #used = new Set<string>();
  #parameter = '';

  constructor({ ExpressionAttributeNames: names, ExpressionAttributeValues: values }: Placeholders) {
    for (const [key, name] of listPlaceholders('ExpressionAttributeNames', names, /^#\w{1,254}$/)) {
      if (typeof name !== 'string') throw malformed('The name of an attribute must be a JSON string');
      if (name === '' || !name.isWellFormed())
        throw invalid(`ExpressionAttributeNames contains invalid value: Empty attribute name for key ${key}`);
      this.#names.set(key, name);
    }
    const count = new ValueCount();
    for (const [key, json] of listPlaceholders('ExpressionAttributeValues', values, /^:\w{1,254}$/)) {
      try {
        this.#values.set(key, readValue(json, count));
      } catch (error) {
        if (!(error instanceof DynamoDbError) || error.type !== 'ValidationException') throw error;
        throw invalid(`ExpressionAttributeValues contains invalid value: ${error.message} for key ${key}`);
      }
    }
  }

  condition(parameter: string, text: string | undefined): Condition | undefined {
    this.#parameter = parameter;
    return text === undefined ? undefined : this.#condition(parseExpression('Condition', text, parameter));
  }

  update(text: string | undefined): readonly Action[] | undefined {
    if (text === undefined) return undefined;
    this.#parameter = 'UpdateExpression';
    const clauses = parseExpression('Update', text, this.#parameter);
    for (const [i, { name }] of clauses.entries())
      if (clauses.findIndex((other) => other.name === name) < i)
        throw this.#invalid(`The "${name}" section can only be used once in an update expression;`);
    const actions = clauses.flatMap(({ name, actions }) => actions.map((one) => this.#action(name, one)));
    this.#checkPaths(actions.map(({ path }) => path));
    return actions;
  }

  projection(text: string | undefined): readonly Path[] | undefined {
    if (text === undefined) return undefined;
    this.#parameter = 'ProjectionExpression';
    const paths = parseExpression('Projection', text, this.#parameter).map((path) => this.#path(path));
    this.#checkPaths(paths);
    return paths;
  }

  /** Refuses placeholders that no expression has used. Call this after the last expression. */
  checkAllUsed(): void {
    if (this.#used.size === this.#names.size + this.#values.size) return;
    for (const [kind, placeholders] of Object.entries({ Names: this.#names, Values: this.#values })) {
      const unused = [...placeholders.keys()].filter((key) => !this.#used.has(key)).slice(0, 100);
      if (unused.length === 0) continue;
      const keys = `keys: {${unused.join(', ')}}`;
      throw invalid(`Value provided in ExpressionAttribute${kind} unused in expressions: ${keys}`);
    }
  }

  #condition(syntax: ConditionSyntax): Condition {
    switch (syntax.kind) {
      case 'and':
      case 'or':
        return { kind: syntax.kind, operands: syntax.operands.map((one) => this.#condition(one)) };
      case 'not':
        return { kind: 'not', operand: this.#condition(syntax.operand) };
      case 'group':
        if (syntax.operand.kind === 'group') throw this.#invalid('The expression has redundant parentheses;');
        return this.#condition(syntax.operand);
      case 'call':
        this.#checkCall(syntax, 'condition');
        return this.#test(syntax);
      case 'test':
        return this.#test(syntax);
    }
  }

  #test(syntax: Pick<CallSyntax, 'name' | 'operands'>): Test {
    const name = syntax.name as Test['name'];
    const operands = this.#operands(syntax, 'comparison');
    const [first, second, third] = operands.map((one) => (one.kind === 'value' ? one.value : undefined));
    if (name === 'IN' && operands.length > IN_OPERANDS_MAX + 1) {
      const count = `number of operands: ${operands.length - 1}`;
      throw this.#invalid(`The IN operator is provided with too many operands; ${count}`);
    }
    if (name === 'attribute_type' && second !== undefined && !VALUE_TYPES.includes(second.S as ValueType)) {
      const types = `type: ${second.S?.slice(0, 100)}, valid types: {B,NULL,SS,BOOL,L,BS,N,NS,S,M}`;
      throw this.#invalid(`Invalid attribute type name found; ${types}`);
    }
    if (name === 'BETWEEN' && second !== undefined && third !== undefined) {
      const order = compareValues(second, third);
      if (order === undefined)
        throw this.#invalid('The BETWEEN operator requires same data type for lower and upper bounds;');
      if (order > 0)
        throw this.#invalid(
          'The BETWEEN operator requires upper bound to be greater than or equal to lower bound;',
        );
    }
    const isPath = first === undefined && operands[0].kind === 'path';
    if (
      isPath &&
      operands
        .slice(1)
        .some((one) => one.kind === 'path' && JSON.stringify(one) === JSON.stringify(operands[0]))
    )
      throw this.#invalid(
        `The first operand must be distinct from the remaining operands for this operator or function; operator: ${name}`,
      );
    return { kind: 'test', name, operands };
  }

  #action(name: ClauseSyntax['name'], syntax: ClauseSyntax['actions'][number]): Action {
    const path = this.#path(syntax.path);
    if (name === 'REMOVE' || syntax.operand === undefined) return { name: 'REMOVE', path };
    const operand = this.#operand(syntax.operand, 'update');
    if (name === 'SET' || operand.kind !== 'value') return { name: 'SET', path, operand };
    const type = typeOf(operand.value);
    if (!isSetType(type) && (name === 'DELETE' || type !== 'N'))
      throw this.#wrongType(`operator: ${name}`, type);
    return { name, path, value: operand.value };
  }

  #operands({ name, operands }: Pick<CallSyntax, 'name' | 'operands'>, place: Place): readonly Operand[] {
    return operands.map((syntax) => {
      const operand = this.#operand(syntax, place);
      if (operand.kind === 'value' && OPERAND_TYPES[name]?.includes(typeOf(operand.value)) === false)
        throw this.#wrongType(`operator or function: ${name}`, typeOf(operand.value));
      return operand;
    });
  }

  #operand(syntax: OperandSyntax, place: Place): Operand {
    if (syntax.kind === 'path') return { kind: 'path', path: this.#path(syntax) };
    if (syntax.kind === 'call') {
      this.#checkCall(syntax, place);
      if (syntax.name === 'size') return { kind: 'size', path: this.#path(syntax.operands[0] as PathSyntax) };
      return { kind: syntax.name as '+', operands: this.#operands(syntax, place) };
    }
    const value = this.#values.get(syntax.name);
    if (value === undefined) {
      const problem = 'An expression attribute value used in expression is not defined';
      throw this.#invalid(`${problem}; attribute value: ${syntax.name}`);
    }
    this.#used.add(syntax.name);
    return { kind: 'value', value };
  }

  #checkCall({ name, operands }: CallSyntax, place: Place): void {
    const [allowed, count] = FUNCTIONS.get(name) ?? [];
    if (allowed === undefined) throw this.#invalid(`Invalid function name; function: ${name}`);
    if (allowed !== place)
      throw this.#invalid(
        `The function is not allowed to be used this way in an expression; function: ${name}`,
      );
    if (operands.length !== count) {
      const counts = `operator or function: ${name}, number of operands: ${operands.length}`;
      throw this.#invalid(`Incorrect number of operands for operator or function; ${counts}`);
    }
    if (/^(?:attribute_|size|if_)/.test(name) && operands[0].kind !== 'path')
      throw this.#invalid(`Operator or function requires a document path; operator or function: ${name}`);
  }

  #path({ steps }: PathSyntax): Path {
    if (steps.length > ITEM_DEPTH_MAX)
      throw this.#invalid(`The document path has too many nesting levels; nesting levels: ${steps.length}`);
    return steps.map((step) => (typeof step === 'number' ? step : this.#name(step)));
  }

  #name(word: string): string {
    if (!word.startsWith('#')) {
      if (!RESERVED_WORDS.has(word.toUpperCase())) return word;
      throw this.#invalid(`Attribute name is a reserved keyword; reserved keyword: ${word}`);
    }
    const name = this.#names.get(word);
    if (name === undefined) {
      const problem = 'An expression attribute name used in the document path is not defined';
      throw this.#invalid(`${problem}; attribute name: ${word}`);
    }
    this.#used.add(word);
    return name;
  }

  #checkPaths(paths: readonly Path[]): void {
    const conflict = findPathConflict(paths);
    if (conflict !== undefined) throw this.#invalid(conflict);
  }

  #wrongType(operator: string, type: ValueType): DynamoDbError {
    return this.#invalid(
      `Incorrect operand type for operator or function; ${operator}, operand type: ${type}`,
    );
  }

  #invalid(problem: string): DynamoDbError {
    return invalid(`Invalid ${this.#parameter}: ${problem}`);
  }
}

function listPlaceholders(
  parameter: string,
  placeholders: Readonly<Record<string, unknown>> | undefined,
  pattern: RegExp,
): readonly [string, unknown][] {
  if (placeholders === undefined) return [];
  const entries = Object.entries(placeholders);
  if (entries.length === 0) throw invalid(`${parameter} must not be empty`);
  const [wrong] = entries.find(([key]) => !pattern.test(key)) ?? [];
  if (wrong === undefined) return entries;
  throw invalid(`${parameter} contains invalid key: Syntax error; key: "${wrong.slice(0, 255)}"`);
}
