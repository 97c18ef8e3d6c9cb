import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import type { Comparison } from '@holdfast/client';
import { formatCount } from '@holdfast/io';
import { compareDeclaration, type CompareDeclarationOptions, type Declaration } from '@holdfast/migrate/node';
import type { Command } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { type ConnectionOptions, openGateway } from '../connection.ts';
import type { Output } from '../output.ts';
import { UsageError } from '../usage-error.ts';

/** The deadline of a comparison, of which the gateway spends half on counting rows, in milliseconds. */
const COMPARISON_MS = 60_000;

interface CheckOptions extends ConnectionOptions {
  readonly declaration: string;
}

interface NewOptions extends CheckOptions {
  readonly name?: string;
  readonly drop?: readonly string[];
  readonly rename?: readonly string[];
}

type Decisions = { readonly drop: string[]; readonly rename: { subject: string; to: string }[] };

/**
 * `migrate new` and `migrate check`: compare the declaration of an application with its migrations and the cluster.
 *
 * @param addCommand creates a subcommand with the directory and the options that all have
 */
export function addGenerateCommands(addCommand: (name: string) => Command, output: Output): void {
  const add = (name: string, description: string): Command =>
    addCommand(name)
      .description(description)
      .option('--declaration <module>', 'the file that exports `keyspaces`', 'keyspaces.ts');
  const append = (value: string, earlier: readonly string[] = []): readonly string[] => [...earlier, value];

  add('new', 'write the next migration from the declared models, indexes and settings')
    .option('--name <name>', 'the description in the names of the files')
    .option('--drop <subject>', 'confirm a drop, such as that of users.age; repeatable', append)
    .option(
      '--rename <subject=name>',
      'a field has a new name, as in users.name=full_name; repeatable',
      append,
    )
    .action(async (directory: string, options: NewOptions) => {
      const { name, json } = options;
      const decisions = { drop: [...(options.drop ?? [])], rename: (options.rename ?? []).map(parseRename) };
      let result = await compare(directory, options, { name, ...decisions, countViolations: true });
      const { obstacles, violations } = result;
      for (const { keyspace, rows, invalidRows, complete } of json === true ? [] : violations)
        output.line(
          `${keyspace}: ${invalidRows} of ${complete ? '' : 'the first '}${formatCount(rows, 'row')} ${invalidRows === 1 ? 'violates' : 'violate'} the new schema`,
        );
      // The rename of an object can raise questions about its fields.
      while (result.questions.length > 0) {
        await ask(result.questions, decisions, output);
        result = await compare(directory, options, { name, ...decisions });
      }
      if (result.files.length > 0) await mkdir(directory, { recursive: true });
      for (const file of result.files) await writeFile(join(directory, file.name), file.text, { flag: 'wx' });
      if (obstacles.length > 0) process.exitCode = EXIT.refused;
      if (json === true) return output.json(toJson({ ...result, violations }));
      for (const line of [...obstacles, ...result.files.map((file) => join(directory, file.name))])
        output.line(line);
      if (result.files.some(({ text }) => text.includes('-- holdfast:todo')))
        output.note('replace each comment "-- holdfast:todo" before you apply its migration');
      if (decisions.rename.length > 0 && result.files.length > 0)
        output.note('a rename needs downtime: stop the application, and apply it with --on-request');
      if (obstacles.length + result.files.length === 0) output.line('nothing differs');
    });

  add('check', 'exits with 1 if the declaration, the migrations and the cluster differ').action(
    async (directory: string, options: CheckOptions) => {
      const result = await compare(directory, options, {});
      const lines = [...result.obstacles, ...result.differences];
      if (lines.length > 0) process.exitCode = EXIT.refused;
      if (options.json === true) output.json(toJson(result));
      else output.line(lines.join('\n') || 'the declaration, the files and the cluster agree');
    },
  );
}

async function compare(
  directory: string,
  options: CheckOptions,
  request: CompareDeclarationOptions,
): Promise<Comparison> {
  const declaration = await importDeclaration(options.declaration);
  await using client = await openGateway(options);
  const source = existsSync(directory) ? directory : {};
  return await compareDeclaration(client, declaration, source, {
    ...request,
    deadlineMs: COMPARISON_MS,
  });
}

async function importDeclaration(file: string): Promise<Declaration> {
  // Unlike Node.js, jiti compiles enums, and resolves imports as TypeScript does.
  const { createJiti } = await import('jiti');
  const jiti = createJiti(resolve(file), { fsCache: false, tsconfigPaths: true });
  const { keyspaces } = (await jiti.import(resolve(file)).catch((error: unknown) => {
    throw new UsageError(`${file} cannot be imported: ${(error as Error).message}`);
  })) as { readonly keyspaces?: Declaration };
  if (keyspaces === undefined) throw new UsageError(`${file} does not export \`keyspaces\``);
  return keyspaces;
}

function parseRename(text: string): Decisions['rename'][number] {
  const [, subject, to] = /^((?:"[^"]*"|[^"=])+)=(.+)$/s.exec(text) ?? [];
  if (subject === undefined)
    throw new UsageError('--rename takes a field and its new name, as in users.name=full_name');
  return { subject, to };
}

/** Adds the answers of the user to the decisions. @throws UsageError without a terminal, or for any other answer */
async function ask(
  questions: Comparison['questions'],
  { drop, rename }: Decisions,
  output: Output,
): Promise<void> {
  if (!output.interactive || !process.stdin.isTTY) {
    const options = questions.map(({ subject, candidates }) =>
      [`  --drop ${subject}`, ...candidates.map((name) => `--rename ${subject}=${name}`)].join(', or '),
    );
    throw new UsageError(
      `the declaration has removed something; confirm each line with an option:\n${options.join('\n')}`,
    );
  }
  using reader = createInterface({ input: process.stdin });
  const lines = reader[Symbol.asyncIterator]();
  for (const { subject, candidates } of questions) {
    const names = candidates.length === 0 ? '' : `, or its new name (${candidates.join(', ')})`;
    output.note(`${subject} is no longer declared in this form. Type "drop"${names}:`);
    const { value } = (await lines.next()) as { readonly value?: string };
    if (value !== undefined && candidates.includes(value)) rename.push({ subject, to: value });
    else if (value === 'drop') drop.push(subject);
    else throw new UsageError('not confirmed; nothing was written');
  }
}

/** With the members of the HTTP API. */
function toJson({ violations, ...rest }: Comparison): object {
  return {
    ...rest,
    violations: violations.map(({ invalidRows, ...count }) => ({ ...count, invalid_rows: invalidRows })),
  };
}
