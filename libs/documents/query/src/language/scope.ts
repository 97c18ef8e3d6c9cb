import {
  ALL_ELEMENTS,
  type ColumnName,
  COLUMNS,
  FIELD_STEPS_MAX,
  type Step,
  UNNEST_VARIABLES,
  UnnestVariable,
} from '@holdfast/expression';
import { formatPath, type JsonPath } from '@holdfast/index';
import type { SelectItem, Syntax } from './ast.ts';
import { isReserved } from './dialects.ts';
import type { TokenStream } from './token-stream.ts';

/** The name of the row that an INSERT has proposed, in `ON CONFLICT DO UPDATE`. Like a keyword, it can have any case. */
const EXCLUDED = 'excluded';

/** Parses paths, and knows what their first names stand for: the keyspace, a variable, a column or a field. */
export class Scope {
  /** The columns of rows that the statement has named so far, also in its subqueries. */
  readonly rowColumns: Set<ColumnName>;
  /** The fields that the statement changes. */
  readonly targets: Syntax[] = [];
  readonly #tokens: TokenStream;
  #keyspace: string | undefined;
  #alias: string | undefined;
  /** The names of the variables, by their numbers. */
  readonly #variables: (string | undefined)[] = Array.from({ length: UNNEST_VARIABLES }, () => undefined);
  /** The first names of the fields that the statement has used so far. */
  readonly #fields = new Set<string>();
  /** The first names of the unqualified paths so far that continue with a member. */
  readonly #prefixes = new Set<string>();
  #columns: ReadonlyMap<string, Syntax> = new Map();
  /** Inside an aggregate: the number of variables around it. Those of quantifiers have no value for its rows. */
  #outerVariables = 0;
  /** In a join: the positions of the keyspaces in FROM, by their names. */
  readonly #tables = new Map<string, number>();
  /** The keyspaces of a join after the first one, by their positions. */
  readonly #joined = new Map<number | undefined, string>();
  readonly #outer: Scope | undefined;
  #hasExcluded = false;
  #hasExcludedKey = false;
  /** Inside RETURNING: names, in lower case, that other dialects of SQL have for rows. */
  #foreignRows: readonly string[] = [];

  /** @param outer for a subquery: the scope of the statement around it */
  constructor(tokens: TokenStream, outer?: Scope) {
    this.#tokens = tokens;
    this.#outer = outer;
    this.rowColumns = outer?.rowColumns ?? new Set();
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

  /** Adds a further keyspace. From here on, fields have the `table` that they name. */
  join(keyspace: string, name: string, table: number, at: number): void {
    this.#joined.set(table, keyspace);
    if (this.#isTable(name) || this.#variables.includes(name))
      this.#tokens.fail(at, `FROM has the name ${name} twice: give this keyspace an alias`);
    if (this.#prefixes.has(name)) this.#tokens.fail(at, `FROM uses ${name} before it joins that keyspace`);
    this.#tables.set(this.qualifier ?? '', 0).set(name, table);
  }

  /** The position in FROM of a keyspace of a join. */
  tableOf(name: string): number | undefined {
    return this.#tables.get(name);
  }

  #isTable(name: string): boolean {
    return name === this.qualifier || this.#tables.has(name);
  }

  setElement(name: string): void {
    this.#variables[UnnestVariable.element] = name;
  }

  /** From here on, `excluded` is the proposed row of an INSERT. @param hasOwnKey its key can differ from that of the existing row */
  setExcluded(hasOwnKey: boolean): void {
    this.#variables[UnnestVariable.element] = EXCLUDED;
    this.#hasExcluded = true;
    this.#hasExcludedKey = hasOwnKey;
  }

  inReturning<T>(isInsert: boolean, parse: () => T): T {
    this.#foreignRows = ['old', 'new', ...(isInsert ? [EXCLUDED] : [])];
    const result = parse();
    this.#foreignRows = [];
    return result;
  }

  /** From here on, paths can begin with these names of columns, unless the statement has used them for fields. */
  setColumns(columns: readonly SelectItem<Syntax>[]): void {
    const free = columns.filter(
      ({ name }) => !this.#fields.has(name) && name !== '_value' && !isColumn(name),
    );
    this.#columns = new Map(free.map(({ name, expression }) => [name, expression]));
  }

  /** Parses the name of an alias or a variable. */
  newName(expected: string): string {
    const { at } = this.#tokens.peek();
    const name = this.#tokens.name(expected, isReserved);
    if (isColumn(name.toLowerCase()) || name.toLowerCase() === '_value' || this.#isTable(name))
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

  /** `city`, `u.address.zip`, `items[-1].price`, `items[*].sku`, `"first name"`, `_key`. */
  field(): Syntax {
    const { at, kind, text } = this.#tokens.peek();
    const isQualified = this.#tookQualifier();
    const table = isQualified && this.#tables.has(text) ? { table: this.#tables.get(text) } : {};
    const first = this.#firstName(isQualified);
    const rest = this.#steps(at);
    const isExcluded = this.#hasExcluded && kind === 'word' && first.toLowerCase() === EXCLUDED;
    const name = isExcluded && !this.#variables.includes(first) ? EXCLUDED : first;
    const variable = isQualified ? -1 : this.#variables.lastIndexOf(name);
    if (variable >= UNNEST_VARIABLES && variable < this.#outerVariables)
      this.#tokens.fail(at, `an aggregate is computed over rows, and cannot use the element ${first}`);
    if (variable !== -1) {
      const element = { kind: 'variable', at, variable, name: first } as const;
      const isRow = this.#hasExcluded && variable === UnnestVariable.element;
      return isRow ? this.#ofExcluded(element, rest) : toMember(element, rest);
    }
    const column = isQualified ? undefined : this.#columns.get(first);
    if (column !== undefined) return toMember(column, rest);
    if (!isQualified) this.#refuseCorrelation(first, rest, at);
    if (!isQualified) this.#refuseKeyspace(first, rest, at);
    if (!isQualified && typeof rest[0] === 'string') {
      if (kind === 'word' && first !== '_value') this.#refuseRowName(first, at);
      this.#prefixes.add(first);
    }
    const reference = {
      at,
      ...table,
      keyspace: this.#joined.get(table.table) ?? this.#keyspace,
      qualifier: isQualified ? text : undefined,
      isExplicit: first === '_value',
    };
    if (isColumn(first)) {
      if (rest.length > 0)
        this.#tokens.fail(at, `${first} has no members; the field of that name is _value.${first}`);
      this.rowColumns.add(first);
      return { kind: 'column', name: first, ...reference };
    }
    const steps = first === '_value' ? rest : [first, ...rest];
    if (typeof steps[0] === 'string' && !('table' in table)) this.#fields.add(steps[0]);

    const found = steps.findIndex((step) => step === ALL_ELEMENTS || (typeof step === 'number' && step < 0));
    const plain = found === -1 ? steps.length : found;
    return toMember(
      { kind: 'path', path: steps.slice(0, plain) as JsonPath, ...reference },
      steps.slice(plain),
    );
  }

  /** The variable is the proposed document, but `excluded` is a row, whose columns are `_key` and `_value`. */
  #ofExcluded(document: Syntax & { readonly kind: 'variable' }, steps: readonly Step[]): Syntax {
    const { at } = document;
    const [first, ...rest] = steps;
    const column = String(first).toLowerCase();
    if (this.#foreignRows.length > 0)
      this.#tokens.fail(at, 'RETURNING shows the row that was written, and cannot use excluded');
    if (column !== '_value' && !isColumn(column)) return toMember(document, steps);
    if (first !== column)
      this.#tokens.fail(
        at,
        `names are case-sensitive: write excluded.${column}, or excluded._value.${String(first)} for the field of that name`,
      );
    if (first === '_value') return toMember({ ...document, isExplicit: true }, rest);
    if (first === '_key' && rest.length === 0)
      return this.#hasExcludedKey
        ? { kind: 'variable', at, variable: UnnestVariable.position, name: `${EXCLUDED}._key` }
        : { kind: 'column', at, name: '_key' };
    return this.#tokens.fail(
      at,
      `excluded has no ${column}; a member of that name is excluded._value.${column}`,
    );
  }

  /** A field that a statement changes. @param clause SET or REMOVE */
  target(clause: string): JsonPath {
    const field = this.field();
    const { at } = field;
    if (field.kind === 'column')
      this.#tokens.fail(
        at,
        `${field.name} is no part of the document; a member of that name is _value.${field.name}`,
      );
    if (field.kind === 'member' && field.operand.kind === 'variable')
      this.#tokens.fail(
        at,
        `${clause} changes the existing row: write the field without ${field.operand.name}`,
      );
    if (field.kind !== 'path') this.#tokens.fail(at, `${clause} takes positions from 0, and no [*]`);
    if (field.path.length === 0) this.#tokens.fail(at, `${clause} changes fields of a document: name one`);
    this.targets.push(field);
    return field.path;
  }

  #tookQualifier(): boolean {
    const tokens = this.#tokens;
    const { text } = tokens.peek();
    const isQualifier = this.#isTable(text) && text !== '_value' && !this.#variables.includes(text);
    if (!isQualifier || !tokens.isSymbol('.', 1)) return false;
    tokens.position += 2;
    return true;
  }

  #firstName(isQualified: boolean): string {
    const { at, kind, text } = this.#tokens.peek();
    const column = text.toLowerCase();
    // In standard SQL this is the column. As a missing field, it would make `KEY IS NULL` match every row.
    if (kind === 'word' && text !== column && (column === '_value' || isColumn(column)))
      this.#tokens.fail(
        at,
        `names are case-sensitive: write ${column}, or _value.${text} for the field of that name`,
      );
    return this.#tokens.name('the name of a field', isQualified ? undefined : isReserved);
  }

  /** A name of the keyspace that does not qualify a field would be taken for a field, which every row lacks. */
  #refuseKeyspace(first: string, rest: readonly Step[], at: number): void {
    const isMeant = (name: string | undefined): boolean => first.toLowerCase() === name?.toLowerCase();
    const qualifies =
      typeof rest[0] === 'string' && first !== '_value' && (isMeant(this.#keyspace) || isMeant(this.#alias));
    if (!qualifies && first !== this.#alias) return;
    const [example, member] = [formatPath([this.qualifier ?? '', 'name']), formatPath(['_value', first])];
    this.#tokens.fail(
      at,
      `a field of the keyspace is written as ${example}; for a member named ${first}: ${member}`,
    );
  }

  /** So would a variable in another case, and `OLD` or `NEW` in RETURNING. */
  #refuseRowName(first: string, at: number): void {
    const lower = first.toLowerCase();
    const variable = this.#variables.findLast((name) => name?.toLowerCase() === lower);
    if (variable === undefined && !this.#foreignRows.includes(lower)) return;
    const reason =
      variable === undefined
        ? `RETURNING shows the row that was written or deleted, and cannot use ${first}`
        : `names are case-sensitive: write ${variable}`;
    this.#tokens.fail(at, `${reason}; for a member named ${first}: ${formatPath(['_value', first])}`);
  }

  /** In a subquery, a name of the statement around it would be taken for a field too. */
  #refuseCorrelation(first: string, rest: readonly Step[], at: number): void {
    const isMeant = (name: string | undefined): boolean => first.toLowerCase() === name?.toLowerCase();
    for (let outer = this.#outer; outer !== undefined && first !== '_value'; outer = outer.#outer) {
      const tables = [outer.#keyspace, outer.#alias, ...outer.#tables.keys()];
      if (!outer.#variables.includes(first) && !(typeof rest[0] === 'string' && tables.some(isMeant)))
        continue;
      const member = formatPath(['_value', first]);
      const reason = `a subquery cannot use ${first} of the statement around it: write a JOIN or IN (SELECT …); for a member of that name: ${member}`;
      this.#tokens.fail(at, reason);
    }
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

function toMember(operand: Syntax, steps: readonly Step[]): Syntax {
  return steps.length === 0 ? operand : { kind: 'member', at: operand.at, operand, steps };
}

function isColumn(name: string): name is ColumnName {
  return (COLUMNS as readonly string[]).includes(name);
}
