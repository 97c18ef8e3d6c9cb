import { EVERYTHING, type SelectItem, type Statement, type Syntax } from './ast.ts';

/** A column of a result as it is written. */
export interface WrittenColumn {
  readonly expression: Syntax;
  readonly alias: string | undefined;
}

/**
 * A row is a JSON object, so its columns need different names. The first column with an alias keeps it. Any other column whose
 * name is taken gets the first free one of `name_2`, `name_3` and so on.
 */
export function nameColumns(columns: readonly WrittenColumn[]): readonly SelectItem<Syntax>[] {
  const aliases = columns.map(({ alias }) => alias);
  const taken = new Set(aliases);
  return columns.map(({ expression, alias }, i) => {
    if (alias !== undefined && aliases.indexOf(alias) === i) return { expression, name: alias };
    const wanted = alias ?? defaultName(expression);
    let name = wanted;
    for (let n = 2; taken.has(name); n++) name = `${wanted}_${n}`;
    taken.add(name);
    return { expression, name };
  });
}

/** `city` for `address.city`, `count` for `COUNT(*)`. */
function defaultName(expression: Syntax): string {
  switch (expression.kind) {
    case 'column':
    case 'call':
    case 'aggregate':
      return expression.name.toLowerCase();
    case 'path':
      return String(expression.path.findLast((step) => typeof step === 'string') ?? '_value');
    case 'member':
      return expression.steps.findLast((step) => typeof step === 'string') ?? defaultName(expression.operand);
    case 'cast':
      return defaultName(expression.operand);
    case 'variable':
      return expression.name;
    default:
      return 'column';
  }
}

/** The names of the columns of a SELECT or of RETURNING, in their order. */
export function listColumnNames(statement: Statement<Syntax>): readonly string[] {
  const columns: readonly { readonly name: string }[] | undefined =
    statement.kind === 'select'
      ? (statement.items ?? [...EVERYTHING, ...(statement.unnest ? [statement.unnest] : [])])
      : statement.kind === 'join'
        ? statement.items
        : statement.returning;
  return columns?.map(({ name }) => name) ?? [];
}
