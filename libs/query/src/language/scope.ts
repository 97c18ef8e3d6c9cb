import { formatPath, type JsonPath } from '@holdfast/index';
import {
  ALL_ELEMENTS,
  COLUMNS,
  type ColumnName,
  type Expression,
  type SelectItem,
  type Step,
  UNNEST_VARIABLES,
  UnnestVariable,
} from './ast.ts';
import { isReserved } from './dialects.ts';
import type { TokenStream } from './token-stream.ts';

/** Maximum number of steps of a path in a statement. An assignment takes time quadratic in them. */
const FIELD_STEPS_MAX = 64;

/** Parses paths, and knows what their first names stand for: the keyspace, a variable, a column or a field. */
export class Scope {
  readonly #tokens: TokenStream;
  #keyspace: string | undefined;
  #alias: string | undefined;
  /** The names of the variables, by their numbers. */
  readonly #variables: (string | undefined)[] = Array.from({ length: UNNEST_VARIABLES }, () => undefined);
  /** The first names of the fields that the statement has used so far. */
  readonly #fields = new Set<string>();
  #columns: ReadonlyMap<string, Expression> = new Map();
  /** Inside an aggregate: the number of variables around it. Those of quantifiers have no value for its rows. */
  #outerVariables = 0;

  constructor(tokens: TokenStream) {
    this.#tokens = tokens;
  }

  /** The name that can stand before the fields of a row. */
  get qualifier(): string | undefined {
    return this.#alias ?? this.#keyspace;
  }

  /** The number of the variable of a quantifier that begins here. */
  get nextVariable(): number {
    return this.#variables.length;
  }

  setKeyspace(keyspace: string, alias: string | undefined): void {
    this.#keyspace = keyspace;
    this.#alias = alias;
  }

  setElement(name: string): void {
    this.#variables[UnnestVariable.element] = name;
  }

  /** From here on, paths can begin with these names of columns, unless the statement has used them for fields. */
  setColumns(columns: readonly SelectItem[]): void {
    const free = columns.filter(({ name }) => !this.#fields.has(name) && name !== 'value' && !isColumn(name));
    this.#columns = new Map(free.map(({ name, expression }) => [name, expression]));
  }

  /** Parses the name of an alias or a variable. */
  newName(expected: string): string {
    const { at } = this.#tokens.peek();
    const name = this.#tokens.name(expected, isReserved);
    if (isColumn(name.toLowerCase()) || name.toLowerCase() === 'value' || name === this.qualifier)
      this.#tokens.fail(at, `${name} has a meaning already: choose another name`);
    return name;
  }

  withVariable<T>(name: string, parse: () => T): T {
    this.#variables.push(name);
    const result = parse();
    this.#variables.pop();
    return result;
  }

  inAggregate<T>(parse: () => T): T {
    const before = this.#outerVariables;
    this.#outerVariables = this.#variables.length;
    const result = parse();
    this.#outerVariables = before;
    return result;
  }

  /** `city`, `u.address.zip`, `items[-1].price`, `items[*].sku`, `"first name"`, `key`. */
  field(): Expression {
    const { at } = this.#tokens.peek();
    const isQualified = this.#tookQualifier();
    const first = this.#firstName(isQualified);
    const rest = this.#steps(at);
    const variable = isQualified ? -1 : this.#variables.lastIndexOf(first);
    if (variable >= UNNEST_VARIABLES && variable < this.#outerVariables)
      this.#tokens.fail(at, `an aggregate is computed over rows, and cannot use the element ${first}`);
    if (variable !== -1) return toMember({ kind: 'variable', at, variable, name: first }, rest);
    const column = isQualified ? undefined : this.#columns.get(first);
    if (column !== undefined) return toMember(column, rest);
    if (!isQualified) this.#refuseKeyspace(first, rest, at);
    if (rest.length === 0 && isColumn(first)) return { kind: 'column', at, name: first };
    const steps = first === 'value' ? rest : [first, ...rest];
    if (typeof steps[0] === 'string') this.#fields.add(steps[0]);
    const found = steps.findIndex((step) => step === ALL_ELEMENTS || (typeof step === 'number' && step < 0));
    const plain = found === -1 ? steps.length : found;
    return toMember({ kind: 'path', at, path: steps.slice(0, plain) as JsonPath }, steps.slice(plain));
  }

  /** A field that a statement changes. @param clause SET or REMOVE */
  target(clause: string): JsonPath {
    const field = this.field();
    const { at } = field;
    if (field.kind === 'column')
      this.#tokens.fail(
        at,
        `${field.name} is no part of the document; a member of that name is value.${field.name}`,
      );
    if (field.kind !== 'path') this.#tokens.fail(at, `${clause} takes positions from 0, and no [*]`);
    if (field.path.length === 0) this.#tokens.fail(at, `${clause} changes fields of a document: name one`);
    return field.path;
  }

  #tookQualifier(): boolean {
    const tokens = this.#tokens;
    const { text } = tokens.peek();
    const isQualifier = text === this.qualifier && text !== 'value' && !this.#variables.includes(text);
    if (!isQualifier || !tokens.isSymbol('.', 1)) return false;
    tokens.position += 2;
    return true;
  }

  #firstName(isQualified: boolean): string {
    const { at, kind, text } = this.#tokens.peek();
    const column = text.toLowerCase();
    // In standard SQL this is the column. As a missing field, it would make `KEY IS NULL` match every row.
    if (kind === 'word' && text !== column && (column === 'value' || isColumn(column)))
      this.#tokens.fail(
        at,
        `names are case-sensitive: write ${column}, or value.${text} for the field of that name`,
      );
    return this.#tokens.name('the name of a field', isQualified ? undefined : isReserved);
  }

  /** A name of the keyspace that does not qualify a field would be taken for a field, which every row lacks. */
  #refuseKeyspace(first: string, rest: readonly Step[], at: number): void {
    const isMeant = (name: string | undefined): boolean => first.toLowerCase() === name?.toLowerCase();
    const qualifies =
      typeof rest[0] === 'string' && first !== 'value' && (isMeant(this.#keyspace) || isMeant(this.#alias));
    if (!qualifies && first !== this.#alias) return;
    const [example, member] = [formatPath([this.qualifier ?? '', 'name']), formatPath(['value', first])];
    this.#tokens.fail(
      at,
      `a field of the keyspace is written as ${example}; for a member named ${first}: ${member}`,
    );
  }

  #steps(at: number): readonly Step[] {
    const tokens = this.#tokens;
    const steps: Step[] = [];
    for (;;) {
      if (steps.length >= FIELD_STEPS_MAX) tokens.fail(at, `a path has at most ${FIELD_STEPS_MAX} steps`);
      if (tokens.tookSymbol('.')) steps.push(tokens.name('the name of a member'));
      else if (tokens.tookSymbol('[')) steps.push(this.#position());
      else return steps;
    }
  }

  #position(): Step {
    const tokens = this.#tokens;
    let step: Step = ALL_ELEMENTS;
    if (!tokens.tookSymbol('*')) {
      const isFromEnd = tokens.tookSymbol('-');
      const { kind, text, at } = tokens.peek();
      if (kind !== 'number' || !/^\d{1,9}$/.test(text))
        tokens.unexpected('a position in an array, from 0, or *');
      if (isFromEnd && text === '0') tokens.fail(at, 'the last element is [-1]');
      step = Number(tokens.take().text) * (isFromEnd ? -1 : 1);
    }
    tokens.expectSymbol(']');
    return step;
  }
}

function toMember(operand: Expression, steps: readonly Step[]): Expression {
  return steps.length === 0 ? operand : { kind: 'member', at: operand.at, operand, steps };
}

function isColumn(name: string): name is ColumnName {
  return (COLUMNS as readonly string[]).includes(name);
}
