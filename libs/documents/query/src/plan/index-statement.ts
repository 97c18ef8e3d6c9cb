import { formatIndexField } from '@holdfast/index';
import { ExpressionBinder } from '../bind/expression-binder.ts';
import { toWrittenPath } from '../bind/format-expression.ts';
import { ExpressionParser } from '../language/expression-parser.ts';
import { TokenStream } from '../language/token-stream.ts';
import { toIndexField } from './indexed-expression.ts';

interface NamedIndex {
  readonly keyspace: string;
  readonly name: string;
  /** With `IF NOT EXISTS` or `IF EXISTS`. */
  readonly isConditional: boolean;
}

export interface CreateIndexStatement extends NamedIndex {
  readonly kind: 'create';
  readonly unique: boolean;
  readonly global: boolean;
  /** As `Indexes.create` takes them. */
  readonly fields: readonly { readonly path: string; readonly order: 'asc' | 'desc' }[];
  /** The text of the condition, which is not checked here. */
  readonly where: string | undefined;
}

export type IndexStatement = CreateIndexStatement | (NamedIndex & { readonly kind: 'drop' });

const INDEX_NAME = 'the name of the index, in double quotes unless it is one word';

/** Parses `CREATE INDEX` or `DROP INDEX`. @returns undefined for any other statement @throws QueryError, CostError */
export function parseIndexStatement(text: string): IndexStatement | undefined {
  const tokens = new TokenStream(text);
  const statement = tokens.tookWords('CREATE')
    ? parseCreate(tokens, text)
    : tokens.tookWords('DROP')
      ? parseDrop(tokens)
      : undefined;
  if (statement === undefined) return undefined;
  tokens.tookSymbol(';');
  if (tokens.peek().kind !== 'end') tokens.unexpected('the end of the statement');
  return statement;
}

function parseDrop(tokens: TokenStream): IndexStatement {
  expectIndex(tokens);
  const isConditional = tokens.tookWords('IF', 'EXISTS');
  return { kind: 'drop', isConditional, ...parseNames(tokens) };
}

function parseCreate(tokens: TokenStream, text: string): IndexStatement {
  const unique = tokens.tookWords('UNIQUE');
  expectIndex(tokens);
  const isConditional = tokens.tookWords('IF', 'NOT', 'EXISTS');
  const { name, keyspace } = parseNames(tokens);
  const parser = new ExpressionParser(tokens);
  parser.scope.setKeyspace(keyspace, undefined);
  tokens.expectSymbol('(');
  const fields = tokens.list(() => parseField(tokens, parser, keyspace));
  tokens.expectSymbol(')');
  const global = tokens.tookWords('GLOBAL');
  let where: string | undefined;
  if (tokens.tookWords('WHERE')) {
    const { at } = tokens.peek();
    parser.expression();
    where = text.slice(at, tokens.peek().at).trim();
  }

  return { kind: 'create', keyspace, name, isConditional, unique, global, fields, where };
}

function expectIndex(tokens: TokenStream): void {
  if (!tokens.tookWords('INDEX')) tokens.unexpected('INDEX (keyspaces have requests of their own)');
}

function parseNames(tokens: TokenStream): Pick<NamedIndex, 'name' | 'keyspace'> {
  const name = tokens.name(INDEX_NAME, (word) => word.toUpperCase() === 'ON');
  if (tokens.isSymbol('-')) tokens.unexpected(INDEX_NAME);
  if (!tokens.tookWords('ON')) tokens.unexpected('ON and the keyspace of the index');
  return { name, keyspace: tokens.name('the name of a keyspace, in double quotes unless it is one word') };
}

function parseField(
  tokens: TokenStream,
  parser: ExpressionParser,
  keyspace: string,
): CreateIndexStatement['fields'][number] {
  const { at } = tokens.peek();
  // The types of the schema are added when the index is created.
  const binder = new ExpressionBinder(tokens.text, { parameters: [], nowMs: undefined, types: undefined });
  const expression = binder.bind(parser.expression());
  const isExplicit = binder.fields.fields.length === 0;
  const field =
    toIndexField(expression) ??
    tokens.fail(
      at,
      'a field of an index is a path into the document, such as address.city or items[*].sku, or LOWER, CASEFOLD, TRIM or TIME_MS of a path; ::timestamptz can follow it',
    );
  const order = tokens.tookWords('DESC') ? 'desc' : 'asc';
  if (order === 'asc') tokens.tookWords('ASC');
  return {
    path: formatIndexField({
      ...field,
      path: isExplicit ? ['_value', ...field.path] : toWrittenPath(field.path, keyspace),
    }),
    order,
  };
}
