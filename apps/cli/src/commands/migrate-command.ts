import { HoldfastError } from '@holdfast/client';
import {
  type IfReplaced,
  type MigrateEvent,
  type Migration,
  MIGRATIONS_KEYSPACE,
  type MigrationState,
} from '@holdfast/migrate';
import { listMigrations, loadMigrations, migrate } from '@holdfast/migrate/node';
import { type Command, Option } from 'commander';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, openClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { duration, UsageError, wholeNumber } from '../usage-error.ts';

/** Without a terminal, the progress of a statement is printed at most this often, in milliseconds. */
const PROGRESS_MS = 5000;

interface MigrateOptions extends ConnectionOptions {
  readonly keyspace: string;
  readonly to?: number;
  readonly wait?: number;
  readonly dryRun?: boolean;
  readonly acceptEdit?: boolean;
  readonly ifReplaced?: IfReplaced;
  readonly reapply?: readonly number[];
  readonly markApplied?: readonly number[];
  readonly lastRestore?: number;
}

/** `migrate`: applies the numbered SQL files of a directory. */
export function addMigrateCommand(program: Command, output: Output): void {
  connectionOptions(program.command('migrate'))
    .description('apply the numbered SQL files of a directory, each once and in order')
    .argument('[directory]', 'with files such as 0001_create_users.sql', 'migrations')
    .option('--dry-run', 'check the files and show their state, but change nothing')
    .option('--to <number>', 'apply no file with a higher number', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .option('-k, --keyspace <name>', 'keyspace of the records and the lock', MIGRATIONS_KEYSPACE)
    .option('--wait <time>', 'give up if another run has the lock for this time (default: never)', duration)
    .option('--accept-edit', 'continue a statement that was edited after it had changed some of its rows')
    .option(
      '--reapply <numbers>',
      'repeat the statements of these migrations that a restore has touched',
      numbers,
    )
    .option('--mark-applied <numbers>', 'record these migrations as applied, without running them', numbers)
    .option(
      '--last-restore <revision>',
      'ignore --reapply, --mark-applied and --if-replaced after a later restore',
      wholeNumber(0, Number.MAX_SAFE_INTEGER),
    )
    .addOption(
      new Option(
        '--if-replaced <action>',
        'for a partial statement whose keyspace was created again or restored',
      ).choices(['restart', 'continue']),
    )
    .action(async (directory: string, options: MigrateOptions) => {
      const { keyspace, to, wait: waitMs, acceptEdit: acceptsEdit, json } = options;
      const migrations = readDirectory(directory);
      if (to !== undefined && !migrations.some(({ version }) => version === to))
        throw new UsageError(`--to: ${directory} has no migration ${to}`);
      await using client = await openClient(options);
      if (options.dryRun === true)
        return printStates(await listMigrations(client, directory, { keyspace, acceptsEdit }), json, output);
      using printer = new EventPrinter(output, json === true);
      const applied = await migrate(client, directory, {
        keyspace,
        to,
        waitMs,
        acceptsEdit,
        ifReplaced: options.ifReplaced,
        reapply: options.reapply,
        markApplied: options.markApplied,
        lastRestore: options.lastRestore,
        onEvent: (event) => printer.print(event),
      });
      if (applied === 0 && json !== true) output.line('nothing to apply');
    });
}

/** @throws UsageError */
function readDirectory(directory: string): readonly Migration[] {
  try {
    return loadMigrations(directory);
  } catch (error) {
    throw error instanceof HoldfastError ? new UsageError(error.detail ?? error.message) : error;
  }
}

/** Parses a list such as `3,0004`. */
function numbers(text: string): readonly number[] {
  return text.split(',').map((one) => wholeNumber(0, Number.MAX_SAFE_INTEGER)(one));
}

function printStates(states: readonly MigrationState[], json: boolean | undefined, output: Output): void {
  if (json === true)
    return output.json(
      states.map(({ version, file, state, appliedAt, progress }) => ({
        version,
        file,
        state,
        applied_at: appliedAt,
        changed: progress?.changed,
      })),
    );
  const rows = states.map(({ file, state, appliedAt = '', progress }) => [
    file,
    progress === undefined ? state : `${state}, ${progress.changed} rows changed`,
    appliedAt,
  ]);
  output.line(columns(['migration', 'state', 'applied'], rows));
}

class EventPrinter implements Disposable {
  readonly #output: Output;
  readonly #isJson: boolean;
  #bar: Progress | undefined;
  #printedMs = performance.now();

  constructor(output: Output, isJson: boolean) {
    this.#output = output;
    this.#isJson = isJson;
  }

  print(event: MigrateEvent): void {
    const output = this.#output;
    if (event.kind === 'waiting') return output.note('waiting for another run, which has the lock');
    const { version, file } = event.migration;
    if (event.kind === 'marked')
      return this.#isJson
        ? output.json({ version, file, marked: true })
        : output.line(`${file} marked as applied`);
    if (event.kind === 'applied') {
      const { changed } = event;
      if (this.#isJson) return output.json({ version, file, changed });
      return output.line(
        `${file} applied${changed === 0 ? '' : `, ${changed} ${changed === 1 ? 'row' : 'rows'} changed`}`,
      );
    }
    const { next, scanned, total, changed } = event.progress;
    if (next === null) return this[Symbol.dispose]();
    const place = `${file}:${event.step.line}`;
    (this.#bar ??= new Progress(output, place, total, 'rows')).update(Math.min(scanned, total), changed);
    if (output.interactive || performance.now() - this.#printedMs < PROGRESS_MS) return;
    this.#printedMs = performance.now();
    output.note(`${place}: ${scanned} of about ${total} rows read, ${changed} changed`);
  }

  [Symbol.dispose](): void {
    this.#bar?.[Symbol.dispose]();
    this.#bar = undefined;
  }
}
