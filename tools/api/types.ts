/** Generates TypeScript types from docs/openapi.json (ADR 0166). */
import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@hey-api/openapi-ts';
import { JSON_TEXT_MEMBERS, toCamelCase } from '@holdfast/coordination';
import ts from 'typescript';
import { ROOT } from '../root.ts';

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly description?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly default?: unknown;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema: Schema } | undefined>>;
}

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly {
    name: string;
    in: string;
    required: boolean;
    description: string;
    schema: Schema;
  }[];
  readonly requestBody?: Content;
  readonly responses: Readonly<Record<string, Content>>;
}

/**
 * The source of a module with the named schemas of the document, and for an operation such as `putFeed`, the types `PutFeedBody`,
 * `PutFeedQuery` and `PutFeedResult`, unless they are named schemas.
 *
 * @param form `json`: as they are sent. `library`: as `fromJsonForm` returns them, in camel case and with embedded JSON as text
 */
export async function generateTypes(form: 'json' | 'library'): Promise<string> {
  const text = await readFile(join(ROOT, 'docs', 'openapi.json'), 'utf8');
  const { paths, components, openapi, info } = JSON.parse(text) as Record<string, unknown> & {
    paths: Record<string, Record<string, Operation>>;
    components: { schemas: object };
  };
  const operations = Object.values(paths).flatMap((path) => Object.values(path));
  const all = {
    ...components.schemas,
    ...Object.fromEntries(operations.flatMap(listSchemas).filter(([, schema]) => schema?.$ref === undefined)),
  };
  const schemas: unknown = JSON.parse(
    JSON.stringify(all, describeLimits),
    form === 'library' ? toLibraryForm : undefined,
  );
  await using directory = await mkdtempDisposable(join(tmpdir(), 'holdfast-types-'));
  await createClient({
    input: { openapi, info, components: { schemas } },
    output: { path: directory.path },
    parser: { transforms: { readWrite: false } },
    plugins: ['@hey-api/typescript'],
    logs: { level: 'silent', file: false },
  });
  return toReadonly(await readFile(join(directory.path, 'types.gen.ts'), 'utf8'));
}

function listSchemas({
  operationId,
  parameters = [],
  requestBody,
  responses,
}: Operation): [string, Schema | undefined][] {
  const query = parameters.filter((parameter) => parameter.in === 'query');
  const properties = Object.fromEntries(
    query.map(({ name, description, schema }) => [name, { ...schema, description }]),
  );
  const required = query.filter((parameter) => parameter.required).map(({ name }) => name);
  return [
    [`${operationId}Body`, requestBody?.content?.['application/json']?.schema],
    [`${operationId}Query`, query.length === 0 ? undefined : { type: 'object', properties, required }],
    [`${operationId}Result`, Object.values(responses)[0].content?.['application/json']?.schema],
  ];
}

/** A replacer for `JSON.stringify` that adds ranges and defaults to the descriptions, because a type cannot show them. */
function describeLimits(_: string, value: Schema | null | undefined): unknown {
  if (typeof value?.type !== 'string') return value;
  const { minimum, maximum = Number.MAX_SAFE_INTEGER } = value;
  const sentences = [value.description ?? ''];
  if (minimum !== undefined && maximum < Number.MAX_SAFE_INTEGER)
    sentences.push(`From ${minimum.toLocaleString('en-US')} to ${maximum.toLocaleString('en-US')}.`);
  if (value.default !== undefined) sentences.push(`Default ${JSON.stringify(value.default)}.`);
  return { ...value, description: sentences.join(' ').trim() };
}

/** A reviver for `JSON.parse` that renames the members of objects. */
function toLibraryForm(key: string, value: unknown): unknown {
  if (key === 'description' && typeof value === 'string')
    return value.replaceAll(/`\w+_(ms|id)`/g, toCamelCase);
  const { properties, required } = (value ?? {}) as Schema;
  if (properties === undefined) return value;
  const members = Object.entries(properties).map(
    ([name, member]) =>
      [toCamelCase(name), JSON_TEXT_MEMBERS.has(name) ? { type: 'string', ...member } : member] as const,
  );
  return {
    ...(value as Schema),
    properties: Object.fromEntries(members),
    required: required?.map(toCamelCase),
  };
}

/** Makes members and arrays read-only, and lets optional members be undefined. The generator has no options for these. */
function toReadonly(source: string): string {
  const insertions: [position: number, text: string][] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isPropertySignature(node) && node.modifiers === undefined)
      insertions.push([node.getStart(), 'readonly ']);
    if (ts.isTypeReferenceNode(node) && node.typeName.getText() === 'Array')
      insertions.push([node.getStart(), 'Readonly']);
    node.forEachChild(visit);
    if (ts.isPropertySignature(node) && node.questionToken && node.type)
      insertions.push([node.type.end, ' | undefined']);
  };
  visit(ts.createSourceFile('types.ts', source, ts.ScriptTarget.Latest, true));
  return insertions
    .reduceRight(
      (text, [position, inserted]) => text.slice(0, position) + inserted + text.slice(position),
      source,
    )
    .replaceAll(/\/\*\*\n +\* (.*)\n +\*\//g, '/** $1 */');
}
