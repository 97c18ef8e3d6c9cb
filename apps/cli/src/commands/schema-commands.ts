import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  afterChange,
  HoldfastError,
  type RowViolation,
  type SchemaInfo,
  type Schemas,
} from '@holdfast/client';
import { decodeFile, formatCount } from '@holdfast/io';
import { parseVerbatimJson } from '@holdfast/json';
import { type Command, Option } from 'commander';
import { ClusterError, EXIT } from '../cluster-error.ts';
import { connectionOptions, type ConnectionOptions, withClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { toPydantic } from '../schema/pydantic-models.ts';
import { toTypeScript } from '../schema/typescript-types.ts';
import { STANDARD_INPUT, standardInput } from '../standard-input.ts';
import { duration, UsageError } from '../usage-error.ts';

interface WaitOptions extends ConnectionOptions {
  /** Longest wait until all rows are checked, in milliseconds; 0 = do not wait. */
  readonly wait: number;
}

const POLL_MS = 200;

/** `schema`: the JSON Schema of a keyspace. */
export function addSchemaCommands(program: Command, output: Output): void {
  const group = program.command('schema').description('set, show and validate the JSON Schema of a keyspace');
  const add = (name: string, description: string): Command =>
    connectionOptions(group.command(name)).description(description).argument('<keyspace>');
  const waiting = (command: Command): Command =>
    command.option(
      '--wait <time>',
      'how long to wait for the validation, 0s = not at all; it continues in any case',
      duration,
      duration('1h'),
    );

  waiting(add('set', 'enforce a schema, and validate the existing rows; exits with 1 when some violate it'))
    .argument('<file>', 'a JSON Schema of draft 2020-12; - for the standard input')
    .option('--dry-run', 'change nothing, and list the rows that violate the schema')
    .action(async (keyspace: string, file: string, options: WaitOptions & { readonly dryRun?: true }) => {
      const schema = await readSchema(file);
      await withClient(options, async ({ schemas }) => {
        if (options.dryRun) return listViolations(schemas, keyspace, schema, options, output);
        await follow(schemas, keyspace, await schemas.set(keyspace, schema), options, output);
      });
    });

  add('show', 'the schema; with --json, also the state of its validation').action(
    (keyspace: string, options: ConnectionOptions) =>
      withClient(options, async ({ schemas }) => {
        const info = await describe(schemas, keyspace);
        if (options.json === true) return output.json(toJson(info));
        output.line(JSON.stringify(parseVerbatimJson(info.source), undefined, 2));
      }),
  );

  add('types', 'TypeScript types or pydantic models for the documents')
    .addOption(
      new Option('--language <name>', 'of the result')
        .choices(['typescript', 'python'])
        .default('typescript'),
    )
    .action((keyspace: string, options: ConnectionOptions & { readonly language: string }) =>
      withClient(options, async ({ schemas }) => {
        const convert = options.language === 'python' ? toPydantic : toTypeScript;
        const types = convert((await describe(schemas, keyspace)).schema, keyspace);
        if (options.json === true) output.json({ types });
        else output.line(types);
      }),
    );

  waiting(
    add('validate', 'validate the rows again after a repair; exits with 1 when some violate the schema'),
  ).action((keyspace: string, options: WaitOptions) =>
    withClient(options, async ({ schemas }) =>
      follow(schemas, keyspace, await schemas.validate(keyspace), options, output),
    ),
  );

  add('violations', 'list all rows that violate the schema; exits with 1 when there are some').action(
    (keyspace: string, options: ConnectionOptions) =>
      withClient(options, ({ schemas }) => listViolations(schemas, keyspace, undefined, options, output)),
  );

  add('delete', 'remove the schema, but not the rows').action(
    (keyspace: string, options: ConnectionOptions) =>
      withClient(options, async ({ schemas }) => {
        await schemas.delete(keyspace);
        if (options.json === true) output.json({ keyspace, state: 'deleted' });
        else output.line(`${keyspace} has no schema`);
      }),
  );
}

async function readSchema(file: string): Promise<string> {
  const bytes = await (file === '-' ? buffer(standardInput()) : readFile(file)).catch((error: unknown) => {
    throw new UsageError(`${file} cannot be read: ${(error as Error).message}`);
  });
  return decodeFile(bytes, file === '-' ? STANDARD_INPUT : file);
}

async function describe(schemas: Schemas, keyspace: string): Promise<SchemaInfo> {
  const info = await schemas.describe(keyspace);
  if (info === undefined)
    throw new HoldfastError('HF_SCHEMA_NOT_FOUND', { detail: `${keyspace} has no schema` });
  return info;
}

/** Waits for the validation, and shows what it has found. @throws ClusterError when it takes longer than the wait */
async function follow(
  schemas: Schemas,
  keyspace: string,
  first: SchemaInfo,
  { wait, json }: WaitOptions,
  output: Output,
): Promise<void> {
  const endMs = performance.now() + wait;
  let info = first;
  {
    using progress = new Progress(output, `validating ${keyspace}`, 0, 'rows');
    while (!info.complete && wait > 0) {
      if (performance.now() > endMs) {
        const detail = `the schema is enforced, and its validation continues: holdfast schema validate ${keyspace}`;
        throw new ClusterError({ status: 504, code: 'HF_TIMEOUT', detail, outcome: 'unknown' });
      }
      progress.update(0, info.rows);
      await sleep(POLL_MS);
      info = await afterChange('the validation continues', () => describe(schemas, keyspace));
    }
  }
  if (info.invalidRows > 0) process.exitCode = EXIT.refused;
  if (json === true) return output.json(toJson(info));
  for (const violation of info.violations) output.line(formatViolation(violation));
  output.line(
    `the schema is enforced and ${info.state}: ${formatCount(info.rows, 'row')} checked, ${info.invalidRows} invalid`,
  );
}

async function listViolations(
  schemas: Schemas,
  keyspace: string,
  schema: string | undefined,
  { json }: ConnectionOptions,
  output: Output,
): Promise<void> {
  let [rows, invalid] = [0, 0];
  let after: string | undefined;
  do {
    const page = await schemas.check(keyspace, { schema, after });
    [rows, invalid, after] = [rows + page.rows, invalid + page.invalidRows, page.next];
    for (const violation of page.violations)
      output.line(json === true ? JSON.stringify(violation) : formatViolation(violation));
  } while (after !== undefined);
  if (invalid > 0) process.exitCode = EXIT.refused;
  if (json !== true) output.line(`${formatCount(rows, 'row')} checked, ${invalid} invalid`);
}

function formatViolation({ key, pointer, rule, message }: RowViolation): string {
  return `${JSON.stringify(key)}: ${JSON.stringify(pointer)} violates ${rule}: ${message}`;
}

/** With the members of the HTTP API. */
function toJson({ invalidRows, source, ...info }: SchemaInfo): object {
  return { ...info, invalid_rows: invalidRows, schema: parseVerbatimJson(source) };
}
