import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HoldfastError } from '@holdfast/client';
import { Prng } from '@holdfast/io';
import {
  type IfReplaced,
  listMigrations,
  migrate,
  type MigrateEvent,
  type Migration,
  MIGRATIONS_KEYSPACE,
  type MigrationState,
  readMigrations,
} from '@holdfast/migrate';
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
        return printStates(await listMigrations(client, migrations, { keyspace, acceptsEdit }), json, output);
      using printer = new EventPrinter(output, json === true);
      const applied = await migrate(client, migrations, {
        sleep: (delayMs) => sleep(delayMs),
        wallMs: Date.now,
        random: new Prng(randomInt(2 ** 32)),
        keyspace,
        to,
        waitMs,
        acceptsEdit,
        ifReplaced: options.ifReplaced,
        onEvent: (event) => printer.print(event),
      });
      if (applied === 0 && json !== true) output.line('nothing to apply');
    });
}

/** @throws UsageError */
function readDirectory(directory: string): readonly Migration[] {
  const text = new TextDecoder('utf-8', { fatal: true });
  const read = (path: string): string => {
    const bytes = readFileSync(resolve(directory, path));
    try {
      return text.decode(bytes);
    } catch {
      throw new UsageError(`${path} is not UTF-8`);
    }
  };
  try {
    const migrations = readMigrations({ names: readdirSync(directory), read });
    if (migrations.length === 0)
      throw new UsageError(`${directory} has no file such as 0001_create_users.sql`);
    return migrations;
  } catch (error) {
    if (error instanceof HoldfastError) throw new UsageError(error.detail ?? error.message);
    throw error instanceof Error && 'syscall' in error ? new UsageError(error.message) : error;
  }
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
