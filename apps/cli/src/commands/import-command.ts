import { appendFileSync, existsSync, statSync, writeFileSync } from 'node:fs';
import { COLUMN_TYPES, type ColumnType, createKeyPrefix, detectImportFormat } from '@holdfast/import';
import { formatCount, formatField } from '@holdfast/io';
import { createDefinition, Schema } from '@holdfast/schema';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import type { ConnectionOptions } from '../connection.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { listExportFiles } from '../rows/dynamodb-export.ts';
import { ImportCheckpoint } from '../rows/import-checkpoint.ts';
import { ImportInput, isRegularFile, STANDARD_STREAM } from '../rows/import-input.ts';
import { IMPORT_DEADLINE_MS, importRows } from '../rows/import-rows.ts';
import {
  checkSourceOptions,
  IMPORT_FORMATS,
  type ImportFormat,
  ImportSource,
  type SourceOptions,
} from '../rows/import-source.ts';
import { checkImportTarget, chooseOverwrite, hasConcurrentValues } from '../rows/keyspace-values.ts';
import { isWorthSorting, sortImport } from '../rows/sort-import.ts';
import type { SortedRows } from '../rows/sorted-rows.ts';
import { ClientStore } from '../store/client-store.ts';
import { nonEmpty, UsageError, wholeNumber } from '../usage-error.ts';
import { addDenoKvCommand } from './deno-kv-command.ts';

interface ImportOptions extends ConnectionOptions, Omit<SourceOptions, 'format'> {
  readonly keyspace: string;
  readonly format?: ImportFormat;
  readonly encoding?: string;
  readonly rate?: number;
  readonly report?: string;
  readonly dryRun?: boolean;
  readonly resume?: boolean;
  readonly rewrite?: boolean;
  readonly overwrite?: boolean;
}

/** Maximum number of rejected rows that are listed. */
const REFUSALS_SHOWN = 20;

/** Completes the command `import`, which has the options of its connection and its keyspace. */
export function addImportCommand(command: Command, output: Output): void {
  command
    .argument(
      '<files...>',
      'NDJSON, a JSON array or CSV, also with gzip; - is standard input. NDJSON and exports of DynamoDB can be several files',
    )
    .addOption(
      new Option('--format <format>', 'by default as the name of the file ends').choices([...IMPORT_FORMATS]),
    )
    .option(
      '--key <fields>',
      'the file has plain documents, and these fields have their keys: id, or tenant,id',
      parseFields,
    )
    .addOption(
      new Option(
        '--generate-keys',
        'the file has plain documents, and each gets a new UUID as its key',
      ).conflicts('key'),
    )
    .option(
      '--overwrite',
      'replace rows that exist; by default, a row is refused if its key has another value',
    )
    .option('--allow-repeated-keys', 'of several records with one key, the last one wins')
    .option(
      '--type <column=type>',
      `CSV: the type of a column, which is ${COLUMN_TYPES.join(', ')}; repeatable`,
      parseType,
    )
    .option(
      '--delimiter <character>',
      'CSV: the character between fields, or tab; by default it is detected',
      (text) => (text === 'tab' || text === '\\t' ? '\t' : text),
    )
    .option(
      '--encoding <name>',
      'such as windows-1252; by default UTF-8, or UTF-16 with a byte order mark',
      nonEmpty,
    )
    .addOption(
      new Option(
        '--decimal <separator>',
        'CSV: the decimal separator, for numbers like 19,99 or 1.200',
      ).choices(['.', ',']),
    )
    .option('--strings', 'CSV: every column without --type has strings')
    .option(
      '--null <text>',
      'CSV: this text is null, such as NA or \\N; by default an empty field is omitted; repeatable',
      (text, before: readonly string[] | undefined) => [...(before ?? []), text],
    )
    .option('--skip-lines <count>', 'CSV: the lines above the header, such as a title', wholeNumber(0, 1000))
    .addOption(
      new Option('--quotes <meaning>', 'CSV: whether quotes enclose fields, or are ordinary text').choices([
        'csv',
        'text',
      ]),
    )
    .option('--trim', 'CSV: remove the spaces around fields')
    .option('--unescape-formulas', 'CSV: remove the apostrophes that an export has put before formulas')
    .addOption(
      new Option('--dry-run', 'read the file and show the types of its columns, but write nothing').conflicts(
        'resume',
      ),
    )
    .option(
      '--report <file>',
      'write every rejected line with its reason into this new file, as NDJSON',
      nonEmpty,
    )
    .option('--rate <rows>', 'rows per second at most', wholeNumber(1, 1e7))
    .option('--resume', 'go on where the last import of this file was interrupted')
    .option('--rewrite', 'with --resume: continue even if the last rows could be written twice')
    .description('write the rows of a file; --resume continues after an interruption')
    .action((files: readonly string[], options: ImportOptions) => importFiles(files, options, output));
  addDenoKvCommand(command, output);
}

async function importFiles(files: readonly string[], options: ImportOptions, output: Output): Promise<void> {
  const [file] = files;
  const {
    keyspace,
    report,
    format = detectImportFormat(file),
    resume = false,
    rewrite = false,
    json = false,
  } = options;
  if (rewrite && !resume) throw new UsageError('--rewrite belongs to --resume');
  const paths = listFiles(files, format);
  const isResumable = files.length === 1 && isRegularFile(file);
  if (resume && !isResumable)
    throw new UsageError('standard input and pipes cannot be resumed, and neither can several files');
  checkSourceOptions({ ...options, format });
  if (report !== undefined && !resume && existsSync(report)) throw new UsageError(`${report} exists`);
  using input = new ImportInput(paths, options.encoding);
  await using store = await ClientStore.open({ deadlineMs: IMPORT_DEADLINE_MS, ...options });
  const described = await store.describe(keyspace, resume);
  checkImportTarget(described, output);
  const allowRepeatedKeys = options.allowRepeatedKeys === true || hasConcurrentValues(described);
  const key =
    options.key ?? (format === 'dynamodb' ? described?.table?.key.map(({ name }) => name) : undefined);
  const isFormatGiven = options.format !== undefined;
  const sourceOptions = { ...options, format, isFormatGiven, key, allowRepeatedKeys };
  const source = await ImportSource.open(input, sourceOptions, async () => {
    // A leaderless keyspace has none, and takes rows while the records of the cluster are unavailable.
    const text = described?.replication === 'raft' ? await store.findSchema(keyspace) : undefined;
    return text === undefined ? undefined : Schema.compile(createDefinition(text));
  });
  const types = source.columns?.map(({ name, type, source: from }) => [name, type, from]);
  if (types !== undefined && !json) output.note(columns(['column', 'type', 'from'], types));
  for (const { name, type, needsDecimal, source: from } of source.columns ?? []) {
    if (needsDecimal && type === 'string' && from !== 'option')
      output.note(
        `${formatField(name)} is read as text. To read it as numbers, choose --decimal . or --decimal ,`,
      );
  }
  const { generateKeys } = options;
  const target = {
    keyspace,
    keyspaceId: described?.id,
    keyScope: [store.keyScope, options.rate ?? []].flat().join(' '),
  };
  const overwrite = options.dryRun !== true && (await chooseOverwrite(store, described, options));
  const reading = {
    overwrite: (overwrite && generateKeys !== true) || undefined,
    isMongoDb: format === 'mongodb' || undefined,
    key,
    generateKeys,
    nullMarker: options.null,
    delimiter: options.delimiter,
    encoding: options.encoding,
    decimal: options.decimal,
    skipLines: options.skipLines,
    quotes: options.quotes,
    trim: options.trim,
    unescapeFormulas: options.unescapeFormulas,
    columns: source.columns,
  };
  const checkpoint = isResumable ? new ImportCheckpoint(file, target, reading) : undefined;
  const before = resume ? checkpoint?.resume(rewrite) : undefined;
  await source.checkKeys();
  const keyPrefix = checkpoint?.keyPrefix ?? createKeyPrefix(Date.now());
  if (checkpoint !== undefined && generateKeys === true) checkpoint.keyPrefix = keyPrefix;
  const refusals = new Refusals(output, report, before?.refused);
  const sorts = resume
    ? checkpoint?.isSorted === true
    : options.dryRun !== true && (await isWorthSorting(store, described, input, sourceOptions));
  using sorted = sorts ? await sortImport(source.read(keyPrefix), input, output, resume) : undefined;
  if (checkpoint !== undefined) checkpoint.isSorted = sorted !== undefined;
  const records = sorted?.read() ?? source.read(keyPrefix);
  const run = {
    store,
    keyspace,
    keyspaceId: described?.id,
    overwrite,
    checkpoint,
    skip: before?.rows ?? 0,
    input,
    sorted,
    refusals,
  };
  const counts =
    options.dryRun === true
      ? await countRows(records, refusals)
      : await writeRows(records, run, options, output);
  const { rows, written, expired } = counts;
  const [refused, omitted] = [refusals.count, source.leased];
  if (omitted > 0)
    output.note(`omitted keys that are attached to leases: ${omitted}. An import would make them permanent.`);
  if (source.hasDates)
    output.note(
      'dates are stored as text. To compare them as times, write $1::timestamptz in a filter, or give their fields the format date-time in a schema.',
    );
  const others = Object.entries({ refused, expired }).map(([name, count]) =>
    count === 0 ? '' : `, ${count} ${name}`,
  );
  const typesByName =
    source.columns && Object.fromEntries(source.columns.map(({ name, type }) => [name, type]));
  if (json)
    output.json({
      rows,
      written,
      refused,
      expired,
      ...(omitted > 0 && { omitted }),
      ...(typesByName && { types: typesByName }),
    });
  else if (options.dryRun === true)
    output.line(`${formatCount(rows, 'row')} read${others.join('')}; nothing was written`);
  else output.line(`${formatCount(written, 'row')} written${others.join('')}`);
  refusals.finish();
}

/** @throws UsageError */
function listFiles(files: readonly string[], format: ImportFormat): readonly string[] {
  if (files.length > 1 && format !== 'ndjson' && format !== 'dynamodb' && format !== 'mongodb')
    throw new UsageError(`an import reads only one file of ${format}`);
  return files.flatMap((file) => {
    if (file === STANDARD_STREAM) return [file];
    if (!existsSync(file)) throw new UsageError(`${file}: there is no such file`);
    if (!statSync(file).isDirectory()) return [file];
    if (format === 'dynamodb') return listExportFiles(file);
    throw new UsageError(`${file} is a directory`);
  });
}

/** Shows the first rejected records, and reports all of them. */
class Refusals {
  count: number;
  readonly #output: Output;
  readonly #report: string | undefined;

  /** @param count those of earlier runs */
  constructor(output: Output, report: string | undefined, count = 0) {
    this.#output = output;
    this.#report = report;
    this.count = count;
    if (report !== undefined) writeFileSync(report, '', { flag: 'a' });
  }

  add(line: number, code: string, message: string): void {
    if (this.#report !== undefined)
      appendFileSync(this.#report, `${JSON.stringify({ line, code, message })}\n`);
    if (++this.count <= REFUSALS_SHOWN)
      this.#output.note(`line ${line}: ${message.startsWith(code) ? message : `${code}: ${message}`}`);
  }

  finish(): void {
    if (this.count > REFUSALS_SHOWN && this.#report === undefined)
      this.#output.note(`only the first ${REFUSALS_SHOWN} refused rows are shown; --report <file> lists all`);
    if (this.count > 0) process.exitCode = EXIT.refused;
  }
}

type Records = ReturnType<ImportSource['read']>;
type Counts = Readonly<Record<'rows' | 'written' | 'expired', number>>;

async function countRows(records: Records, refusals: Refusals): Promise<Counts> {
  let rows = 0;
  for await (const record of records) {
    rows++;
    if ('reason' in record) refusals.add(record.line, 'HF_BAD_REQUEST', record.reason);
  }
  return { rows, written: 0, expired: 0 };
}

interface Run {
  readonly store: ClientStore;
  readonly keyspace: string;
  readonly keyspaceId: number | undefined;
  readonly overwrite: boolean;
  readonly checkpoint: ImportCheckpoint | undefined;
  /** The rows that earlier runs have settled. */
  readonly skip: number;
  readonly input: ImportInput;
  readonly sorted: SortedRows | undefined;
  readonly refusals: Refusals;
}

async function writeRows(
  records: Records,
  { checkpoint, input, sorted, refusals, ...run }: Run,
  { rate, allowRepeatedKeys }: ImportOptions,
  output: Output,
): Promise<Counts> {
  using progress = new Progress(output, 'import', sorted?.count ?? input.size, 'rows');
  let settled = run.skip;
  let interrupted = false;
  const interrupt = (): void => void (interrupted = true);
  process.once('SIGINT', interrupt);
  try {
    const counts = await importRows(records, {
      ...run,
      mayReorder: allowRepeatedKeys === true && !(await run.store.mayHaveUniqueIndex(run.keyspace)),
      journal: checkpoint,
      rowsPerSecond: rate,
      stopped: () => interrupted,
      onRefused: ({ line, code, message }) => refusals.add(line, code, message),
      onProgress(rows) {
        settled = rows;
        progress.update(sorted === undefined ? input.bytesRead : rows, rows);
        checkpoint?.settle(rows, refusals.count);
      },
    });
    const order = sorted === undefined ? '' : ', in the order of their keys';
    if (interrupted)
      throw new UsageError(
        `interrupted after ${settled} rows${order}${checkpoint ? '; go on with --resume' : ''}`,
      );
    checkpoint?.remove();
    return { rows: settled, ...counts };
  } catch (error) {
    checkpoint?.write();
    throw error;
  } finally {
    process.off('SIGINT', interrupt);
  }
}

function parseFields(text: string): readonly string[] {
  return text.split(',').map(nonEmpty);
}

function parseType(
  text: string,
  before: ReadonlyMap<string, ColumnType> = new Map(),
): ReadonlyMap<string, ColumnType> {
  const at = text.lastIndexOf('=');
  const type = COLUMN_TYPES.find((name) => name === text.slice(at + 1));
  if (at < 0 || type === undefined)
    throw new InvalidArgumentError(`a column, = and one of ${COLUMN_TYPES.join(', ')}.`);
  return new Map(before).set(text.slice(0, at), type);
}
