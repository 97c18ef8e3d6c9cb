import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { detectFormat, type Format, FORMATS } from '@holdfast/import';
import { equalBytes, formatCount } from '@holdfast/io';
import { type Command, Option } from 'commander';
import { connectionOptions, type ConnectionOptions, isGateway } from '../connection.ts';
import { HttpConnection } from '../http-connection.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { copyListing, type Stop } from '../rows/copy-listing.ts';
import { DocumentWriter } from '../rows/document-writer.ts';
import { toDocument } from '../rows/documents.ts';
import { ExportSource } from '../rows/export-source.ts';
import { readTail } from '../rows/export-tail.ts';
import { isRegularFile, STANDARD_STREAM } from '../rows/import-input.ts';
import { findImportObstacle } from '../rows/keyspace-values.ts';
import { rawOption } from '../rows/raw-option.ts';
import { createRowCsvWriter, formatLine } from '../rows/row-format.ts';
import { checkSameKeyspace } from '../rows/same-keyspace.ts';
import { ClientStore } from '../store/client-store.ts';
import { type ReadLevel, type Row, SCAN_LEVELS } from '../store/store.ts';
import { nonEmpty, UsageError } from '../usage-error.ts';
import { addImportCommand } from './import-command.ts';

interface ExportOptions extends ConnectionOptions {
  readonly keyspace: string;
  readonly format?: Format;
  readonly resume?: boolean;
  readonly key?: string;
  readonly prefix?: string;
  readonly exact?: boolean;
  readonly raw?: boolean;
  readonly consistency?: ReadLevel;
}

/** Size of one write to the file, in characters. */
const WRITE_CHARS = 256 * 1024;
/** Rows of an export between two updates of its progress. */
const PROGRESS_ROWS = 100;

/** `import` and `export`. */
export function addTransferCommands(program: Command, output: Output): void {
  addImportCommand(transfer(program.command('import')), output);

  transfer(program.command('export'))
    .argument('<file>', 'NDJSON, a JSON array or CSV; - is standard output')
    .addOption(
      new Option('--format <format>', 'by default as the name of the file ends').choices([...FORMATS]),
    )
    .addOption(
      new Option('--key <field>', 'write plain documents, with their keys in this field')
        .argParser(nonEmpty)
        .conflicts(['exact', 'resume']),
    )
    .option('--prefix <prefix>', 'only keys that begin with this')
    .option('--exact', 'every value as base64, so that not a byte of it changes')
    .addOption(rawOption())
    .option('--resume', 'continue at the last key of the file')
    .addOption(
      new Option(
        '--consistency <level>',
        'read level; eventual works without a majority of the nodes',
      ).choices(SCAN_LEVELS),
    )
    .description('write keys and values into a file, in order')
    .action((file: string, options: ExportOptions) => exportFile(file, options, output));
}

function transfer(command: Command): Command {
  return connectionOptions(command).option('-k, --keyspace <name>', 'keyspace', 'default');
}

async function exportFile(file: string, options: ExportOptions, output: Output): Promise<void> {
  const {
    keyspace,
    prefix,
    key,
    consistency,
    exact = false,
    raw = false,
    resume = false,
    json = false,
  } = options;
  const standard = file === STANDARD_STREAM;
  if (standard && resume) throw new UsageError('standard output cannot be resumed');
  const format = options.format ?? detectFormat(file);
  const isResumable = !standard && key === undefined && format !== 'json';
  const exists = !standard && existsSync(file);
  if (exists && !isRegularFile(file))
    throw new UsageError(`${file} is not a regular file; - writes to standard output`);
  if (exists && !resume)
    throw new UsageError(
      `${file} exists; ${isResumable ? '--resume continues at its last key' : 'remove it, or name another file'}`,
    );
  if (resume && format === 'json') throw new UsageError('a JSON array cannot be resumed; NDJSON and CSV can');
  const tail = exists ? await readTail(file, format, raw) : undefined;
  const whole = { prefix: prefix === undefined ? undefined : Buffer.from(prefix) };
  await using store = await ClientStore.open(options);
  const described = await store.describe(keyspace, resume);
  const obstacle = findImportObstacle(described);
  if (obstacle !== undefined) output.note(`warning: ${obstacle}`);
  const source = isResumable ? new ExportSource(file, keyspace, described?.id, prefix) : undefined;
  if (tail !== undefined) {
    await source?.check(tail, store);
    truncateSync(file, tail.bytes);
  }
  const target = standard ? undefined : openSync(file, 'a');
  source?.write();
  // Rows that go to the terminal show the progress themselves, and a bar would overwrite them.
  const interactive = output.interactive && !(file === STANDARD_STREAM && process.stdout.isTTY);
  using progress = new Progress({ ...output, interactive }, 'export', 0, 'rows');
  const csv = format === 'csv' && key === undefined ? createRowCsvWriter(raw) : undefined;
  let text = (tail?.bytes ?? 0) === 0 ? (csv?.formatHeader() ?? '') : '';
  let rows = 0;
  let leased = 0;
  let lastKey: Buffer | undefined;
  let valuesOfKey = 0;
  let concurrentKeys = 0;
  const flush = (): void => {
    if (target === undefined) output.bytes(Buffer.from(text));
    else writeFileSync(target, text);
    text = '';
  };
  const write = (more: string): void => {
    text += more;
    if (text.length >= WRITE_CHARS) flush();
  };
  using documents =
    key !== undefined || format === 'json' ? new DocumentWriter(format, write, raw) : undefined;
  try {
    // An eventual export rescues all that the remaining nodes have. The revision that their ranges have in common can be older.
    const snapshot = consistency !== 'eventual';
    const isPlain = format === 'ndjson' && key === undefined && !exact && consistency === undefined;
    const stop: Stop | undefined =
      isPlain && target !== undefined && tail === undefined && described?.replication === 'raft'
        ? await copyFromGateway(store, options, (lines, count) => {
            writeFileSync(target, lines);
            progress.update(0, (rows += count));
          })
        : {};
    const from = stop?.key ?? tail?.key;
    const bounds = from === undefined ? whole : rest(from, whole.prefix);
    const scan = (): AsyncIterable<Row> | Row[] =>
      stop === undefined
        ? []
        : store.scan(keyspace, { consistency, snapshot, revision: stop.revision, ...bounds });
    // What has gone to standard output cannot be taken back when a later row is refused.
    if (standard && key !== undefined)
      for await (const row of scan()) if (row.lease === undefined) toDocument(row, key, format);
    for await (const row of scan()) {
      if (stop?.key?.equals(row.key) === true) continue;
      if (row.lease !== undefined) {
        leased++;
        continue;
      }
      valuesOfKey = lastKey !== undefined && equalBytes(lastKey, row.key) ? valuesOfKey + 1 : 1;
      lastKey = row.key;
      if (valuesOfKey === 2) concurrentKeys++;
      if (documents === undefined) write(formatLine(row, exact, csv));
      else documents.add(key === undefined ? formatLine(row, exact) : toDocument(row, key, format));
      if (++rows % PROGRESS_ROWS === 0) progress.update(0, rows);
    }
    // A successor of the keyspace has no rows at that revision.
    if (stop?.key !== undefined) checkSameKeyspace(described?.id, (await store.describe(keyspace, true))?.id);
    const remarks = (await documents?.end()) ?? csv?.listRemarks() ?? [];
    flush();
    for (const remark of remarks) output.note(remark);
    if (target !== undefined) fsyncSync(target);
    source?.remove();
  } catch (error) {
    if (!standard && !exists && (!isResumable || statSync(file, { throwIfNoEntry: false })?.size === 0)) {
      rmSync(file, { force: true });
      source?.remove();
    }
    throw error;
  } finally {
    if (target !== undefined) closeSync(target);
  }
  if (leased > 0)
    output.note(`omitted keys that are attached to leases: ${leased}. An import would make them permanent.`);
  if (concurrentKeys > 0)
    output.note(
      `keys with several values: ${concurrentKeys}. Import them into a keyspace with concurrent values, or keep the last of each with --allow-repeated-keys.`,
    );
  if (standard) return;
  if (json) output.json({ rows, ...(leased > 0 && { omitted: leased }) });
  else output.line(`${formatCount(rows, 'row')} written to ${file}`);
}

async function copyFromGateway(
  { target }: ClientStore,
  options: ExportOptions,
  write: (lines: Buffer, rows: number) => void,
): Promise<Stop | undefined> {
  if (target === undefined || !isGateway(target)) return {};
  await using connection = new HttpConnection(target);
  return await copyListing(connection, options, write);
}

/** The keys from `start` on with the prefix. */
function rest(start: Buffer, prefix: Buffer | undefined): { readonly start: Buffer; readonly end?: Buffer } {
  const last = prefix?.findLastIndex((byte) => byte < 0xff) ?? -1;
  if (prefix === undefined || last < 0) return { start };
  const end = Buffer.from(prefix.subarray(0, last + 1));
  end.writeUInt8(end.readUInt8(last) + 1, last);
  return { start, end };
}
