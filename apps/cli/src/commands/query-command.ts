import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ChangedRows,
  type Client,
  Consistency,
  HoldfastError,
  StatementError,
  type StatementPage,
  type StatementRunner,
  sumOfChanges,
} from '@holdfast/client';
import { type Format, FORMATS } from '@holdfast/import';
import { asError, assert, decodeFile, formatField } from '@holdfast/io';
import { applyDefinition, isKeyspaceStatement, parseKeyspaceStatement } from '@holdfast/migrate';
import { type Command, Option } from 'commander';
import { describeRow } from '@holdfast/query';
import {
  locateAt,
  locateError,
  locateListError,
  readTransaction,
  type ScriptStatement,
  splitScript,
  type TransactionBlock,
} from '@holdfast/query/script';
import { toClusterError } from '../client-error.ts';
import { ClusterError, describeHolder, EXIT, toAppliedError } from '../cluster-error.ts';
import { connectionOptions, type ConnectionOptions, openClient } from '../connection.ts';
import { type Output, OutputError } from '../output.ts';
import { planText, ResultTable } from '../query/result-table.ts';
import { resolveHistoryFile, StatementReader } from '../query/statement-reader.ts';
import { DocumentWriter } from '../rows/document-writer.ts';
import { rawOption } from '../rows/raw-option.ts';
import { standardInput } from '../standard-input.ts';
import { nonEmpty, UsageError } from '../usage-error.ts';
import { type ReadOptions, reads } from './key-commands.ts';

interface QueryOptions extends ConnectionOptions, ReadOptions {
  readonly idempotencyKey?: string;
  readonly format?: Format;
  readonly raw?: boolean;
  readonly atomic: boolean;
  readonly cursor?: string;
  readonly encoding?: string;
}

/** Size of one write of formatted rows, in characters. */
const WRITE_CHARS = 256 * 1024;

/** The delay between two requests for the state of the validation of a schema, in milliseconds. */
const VALIDATION_POLL_MS = 200;

/** @throws HoldfastError `HF_QUERY_INVALID`, also for a file that cannot be read */
function readKeyspaceStatement(text: string): NonNullable<ReturnType<typeof parseKeyspaceStatement>> {
  try {
    const statement = parseKeyspaceStatement(text, (path) => decodeFile(readFileSync(path), path));
    assert(statement !== undefined, 'the text begins like a statement on a keyspace');
    return statement;
  } catch (cause) {
    throw new HoldfastError('HF_QUERY_INVALID', { detail: asError(cause).message, cause });
  }
}

/** `query`: runs one statement, or opens a prompt. */
export function addQueryCommand(program: Command, output: Output): void {
  reads(connectionOptions(program.command('query')))
    .description('run a statement in a subset of SQL; without one, read statements from a prompt or a pipe')
    .argument('[statement]', 'SELECT, INSERT, UPDATE, DELETE or EXPLAIN')
    .argument('[parameters...]', 'values of $1, $2 and so on: JSON, and what is no JSON is text')
    .option('--idempotency-key <key>', 'change each row once, however often this is sent', nonEmpty)
    .option('--no-atomic', 'change the rows in batches, each of which is a transaction')
    .option('--cursor <cursor>', 'continue a change in batches that has stopped', nonEmpty)
    .option(
      '--encoding <name>',
      'of a script, such as windows-1252; by default UTF-8, or UTF-16 with a byte order mark',
      nonEmpty,
    )
    .addOption(
      new Option('--format <format>', 'write the rows for other programs, not as a table')
        .choices(FORMATS)
        .conflicts('json'),
    )
    .addOption(rawOption())
    .action(async (text: string | undefined, parameters: readonly string[], options: QueryOptions) => {
      for (const [name, value] of [
        ['--idempotency-key', options.idempotencyKey],
        ['--cursor', options.cursor],
      ])
        if (text === undefined && value !== undefined)
          throw new UsageError(`${name} belongs to one statement: give that as an argument`);
      await using client = await openClient(options);
      const runner = new StatementPrinter(client, options, output);
      if (text === undefined) await prompt(client, runner, output, options.encoding);
      else await runner.runArgument(text, parameters.map(toJson));
    });
}

async function prompt(
  client: Client,
  runner: StatementPrinter,
  output: Output,
  encoding: string | undefined,
): Promise<void> {
  const isTerminal = process.stdin.isTTY && process.stderr.isTTY;
  let keyspaces: readonly string[] = [];
  // In the background: the prompt also works if the names cannot be listed.
  if (isTerminal)
    client.keyspaces.list().then(
      (all) => (keyspaces = all.map(({ name }) => name)),
      () => undefined,
    );
  using reader = new StatementReader({
    input: standardInput(),
    encoding,
    output: process.stderr,
    isTerminal,
    historyFile: resolveHistoryFile(process.env),
    keyspaces: () => keyspaces,
  });
  if (isTerminal)
    output.note(
      'A statement ends with ";". Type "help" for examples. Tab completes, and Ctrl-D ends the prompt.',
    );
  for await (const { statements, signal } of reader.statements()) {
    try {
      await runner.runInScript(statements, [], signal);
      // The next statement of a script relies on this one having changed all its rows.
      if (!isTerminal && runner.hasFailedRows)
        return output.note(locateAt(statements[0], 'the script has stopped after this statement').message);
    } catch (error) {
      if (!isTerminal || !(error instanceof ClusterError)) throw error;
      output.note(error.message);
    }
  }
}

/** Runs statements, and prints their results page by page. */
class StatementPrinter {
  readonly #client: Client;
  readonly #options: QueryOptions;
  readonly #output: Output;
  /** A statement has left rows unchanged. */
  hasFailedRows = false;
  #hasWritten = false;

  constructor(client: Client, options: QueryOptions, output: Output) {
    this.#client = client;
    this.#options = options;
    this.#output = output;
  }

  /** Runs one statement or one transaction. @param parameters JSON texts @throws HoldfastError, ClusterError */
  runArgument(text: string, parameters: readonly string[]): Promise<void> {
    const statements = splitScript(text);
    return readTransaction(statements) === undefined
      ? this.#run(text, parameters)
      : this.runInScript(statements, parameters);
  }

  /** @param statements one, or those of a transaction @throws ClusterError with the position in the script */
  async runInScript(
    statements: readonly ScriptStatement[],
    parameters: readonly string[],
    signal?: AbortSignal,
  ): Promise<void> {
    const [first] = statements;
    const block = readTransaction(statements);
    if (block?.problem !== undefined)
      throw toClusterError(new HoldfastError('HF_BAD_REQUEST', { detail: block.problem.message }));
    try {
      await (block === undefined
        ? this.#run(first.text, parameters, signal)
        : this.#transact(block, parameters));
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const { detail = error.info.title } = error;
      const located =
        block === undefined ? locateError(detail, first) : locateListError(detail, block.statements);
      const { message } = located ?? locateAt(first, detail);
      throw new ClusterError({ ...toClusterError(error).problem, detail: message });
    }
  }

  #run(text: string, parameters: readonly string[], signal?: AbortSignal): Promise<void> {
    return isKeyspaceStatement(text)
      ? this.#define(text, parameters, signal)
      : this.#print(text, parameters, this.#client.statements, signal);
  }

  async #transact({ statements: listed }: TransactionBlock, parameters: readonly string[]): Promise<void> {
    const { consistency = 'strong', revision, deadlineMs, idempotencyKey: key, atomic } = this.#options;
    if (parameters.length > 0 || consistency !== 'strong' || revision !== undefined || !atomic)
      throw new UsageError('a transaction takes no parameters, --consistency, --revision or --no-atomic');
    if (listed.length === 0) return this.#output.note('nothing was applied');
    const result = await this.#client.listRunner.transact({
      statements: listed.map(({ text }) => ({ text, parameters: [] })),
      enqueue: [],
      deadlineMs,
      idempotencyKey: key === undefined ? undefined : Buffer.from(key),
    });
    if ('failure' in result) {
      const { statement, changes } = result.failure;
      if (changes !== undefined) this.#changes(changes);
      const reason = `nothing was applied, because this statement has failed: ${listed[statement].text}`;
      return this.#output.note(locateAt(listed[statement], reason).message);
    }
    try {
      for (const [i, page] of result.results.entries())
        await this.#print(listed[i].text, [], {
          page: () => Promise.resolve({ ...page, revision: result.revision }),
        });
    } catch (error) {
      if (!(error instanceof UsageError) || result.results.every(({ changes }) => changes === undefined))
        throw error;
      throw toAppliedError(`the transaction was applied, but ${error.message}`);
    }
  }

  /** Runs a statement on a keyspace as a migration does. */
  async #define(text: string, parameters: readonly string[], signal: AbortSignal | undefined): Promise<void> {
    if (parameters.length > 0 || this.#options.idempotencyKey !== undefined)
      throw new UsageError('a statement on a keyspace takes no parameters and no --idempotency-key');
    const action = readKeyspaceStatement(text);
    const pause = (): Promise<void> => sleep(VALIDATION_POLL_MS, undefined, { signal });
    await applyDefinition({ text, action }, { client: this.#client, fenced: {}, isRepeated: false, pause });
  }

  async #print(
    text: string,
    parameters: readonly string[],
    source: StatementRunner,
    signal?: AbortSignal,
  ): Promise<void> {
    const { consistency, revision, deadlineMs, idempotencyKey, atomic } = this.#options;
    const options = {
      atomic: atomic ? undefined : atomic,
      revision,
      deadlineMs,
      consistency: consistency && Consistency[consistency],
      idempotencyKey: idempotencyKey === undefined ? undefined : Buffer.from(idempotencyKey),
    };
    const table = new ResultTable();
    const { format, raw } = this.#options;
    let written = '';
    const flush = (): void => {
      // A terminal gets whole lines, without control characters.
      const end = written.lastIndexOf('\n');
      if (end >= 0) this.#output.line(written.slice(0, end));
      written = written.slice(end + 1);
    };
    using documents =
      format &&
      new DocumentWriter(
        format,
        (more) => {
          // The results of a script are one file, with one byte order mark.
          written += this.#hasWritten ? more.replace(/^\uFEFF/, '') : more;
          this.#hasWritten = true;
          if (written.length >= WRITE_CHARS) flush();
        },
        raw,
      );
    let changes: ChangedRows | undefined;
    let { cursor } = this.#options;
    let rows = 0;
    let stoppedAt: string | undefined;
    const warned = new Set<string>();
    do {
      const readsAhead = changes !== undefined;
      const page = await source
        .page({ ...options, text, parameters, cursor, readsAhead })
        .catch((error: unknown) => {
          // The outcome of this error is that of one page.
          if (changes === undefined || !(error instanceof HoldfastError)) throw error;
          this.#changes(changes);
          if (error.outcome === 'not_applied') this.#noteCursor(cursor);
          throw new StatementError(changes, error);
        });
      for (const warning of page.warnings ?? []) {
        if (!warned.has(warning)) this.#output.note(`warning: ${warning}`);
        warned.add(warning);
      }
      if (page.plan !== undefined) {
        if (documents === undefined) this.#plan(page.plan);
        else documents.add(JSON.stringify(page.plan));
        await documents?.end();
        flush();
        return await this.#awaitOutput(undefined, true);
      }
      const names = page.columns?.map(({ name }) => name) ?? [];
      if (cursor === this.#options.cursor) documents?.declare(names);
      rows += page.rows.length;
      if (documents === undefined) this.#rows(page.rows, names, table);
      else this.#add(page, documents);
      flush();
      if (page.changes !== undefined) changes = sumOfChanges(changes, page.changes);
      stoppedAt = page.changes && (page.changes.failed > 0 ? cursor : page.cursor);
      ({ cursor } = page);
      if (cursor !== undefined) await this.#awaitOutput(changes, false);
    } while (cursor !== undefined && signal?.aborted !== true);
    const remarks = (await documents?.end()) ?? [];
    flush();
    for (const remark of remarks) this.#output.note(remark);
    // The rows of RETURNING are the whole output, as those of a SELECT are.
    if (changes !== undefined && rows === 0) this.#changes(changes);
    else if (this.#output.interactive) this.#output.note(formatCount(rows));
    if (cursor !== undefined) this.#output.note('the statement was interrupted before its last row');
    this.#noteCursor(stoppedAt, idempotencyKey !== undefined && (changes?.failed ?? 0) > 0);
    await this.#awaitOutput(changes, cursor === undefined);
  }

  /** @param isKeyUsed the failure of a row is recorded, so the same idempotency key would only repeat it */
  #noteCursor(cursor: string | undefined, isKeyUsed = false): void {
    const key = isKeyUsed ? 'a new --idempotency-key and ' : '';
    if (cursor !== undefined) this.#output.note(`to continue, run it again with ${key}--cursor=${cursor}`);
  }

  /** @throws UsageError, or ClusterError with the outcome `applied` for a statement that changes rows */
  async #awaitOutput(changes: ChangedRows | undefined, isComplete: boolean): Promise<void> {
    try {
      await this.#output.flush?.();
    } catch (error) {
      if (!(error instanceof OutputError)) throw error;
      if (changes === undefined)
        throw new UsageError(`the command was interrupted, because ${error.message}`);
      // Another run would not return these rows again.
      this.#output.note(error.unwritten.trimEnd());
      const extent = isComplete ? 'was applied' : 'was stopped before its end';
      throw toAppliedError(
        `the statement ${extent} (${formatCount(changes.changed)} changed), and the rest of its result is on standard error, because ${error.message}`,
      );
    }
  }

  #add({ rows, changes }: StatementPage, documents: DocumentWriter): void {
    try {
      for (const row of rows) documents.add(row);
    } catch (error) {
      if (changes === undefined || !(error instanceof UsageError)) throw error;
      // Another run would not return these rows again.
      for (const row of rows) this.#output.note(row);
      const detail = `the statement was applied, and its rows are on standard error as JSON, because ${error.message.replace(/: use .*/, '')}`;
      throw new HoldfastError('HF_BAD_REQUEST', { detail, outcome: 'applied' });
    }
  }

  #rows(rows: readonly string[], names: readonly string[], table: ResultTable): void {
    if (rows.length === 0) return;
    this.#output.line(this.#options.json === true ? rows.join('\n') : table.page(rows, names));
  }

  #plan(plan: NonNullable<StatementPage['plan']>): void {
    if (this.#options.json === true) this.#output.json(plan);
    else this.#output.line(planText(plan));
  }

  #changes(changes: ChangedRows): void {
    const { changed, failed, failures, through } = changes;
    if (failed > 0) {
      this.hasFailedRows = true;
      process.exitCode = EXIT.refused;
    }
    if (this.#options.json === true) return this.#output.json(changes);
    const summary = `${formatCount(changed)} changed`;
    if (this.#options.format === undefined) this.#output.line(summary);
    else this.#output.note(summary);
    if (failed > 0) this.#output.note(`${formatCount(failed)} not changed`);
    for (const { key, keyspace, code, detail, conflict } of failures)
      this.#output.note(`${describeRow(key, keyspace)}: ${code}: ${detail}${describeHolder(conflict)}`);
    if (failed > 0 && through !== undefined)
      this.#output.note(`the statement has stopped after the key ${formatField(through)}`);
  }
}

function formatCount(rows: number): string {
  return rows === 1 ? '1 row' : `${rows} rows`;
}

function toJson(text: string): string {
  try {
    JSON.parse(text);
    return text;
  } catch {
    return JSON.stringify(text);
  }
}
