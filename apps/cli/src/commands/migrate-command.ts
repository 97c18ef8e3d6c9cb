import { HoldfastError, type MigrationEvent, type MigrationState } from '@holdfast/client';
import { listMigrations, migrate, readMigrationFiles, resolveMigrations } from '@holdfast/migrate/node';
import { formatCount } from '@holdfast/io';
import type { Command } from 'commander';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, openClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { duration, UsageError, wholeNumber } from '../usage-error.ts';
import { addGenerateCommands } from './generate-commands.ts';

/** Without a terminal, the progress of a statement is printed at most this often, in milliseconds. */
const PROGRESS_MS = 5000;
const parseNumber = wholeNumber(0, Number.MAX_SAFE_INTEGER);

interface ApplyOptions extends ConnectionOptions {
  readonly to?: number;
  readonly wait?: number;
  readonly dryRun?: boolean;
  readonly onRequest?: boolean;
  readonly acceptEdit?: boolean;
}

/** The first and the last number of each range. */
type Ranges = readonly (readonly [first: number, last: number])[];

interface ResolveOptions
  extends ConnectionOptions, Partial<Record<'applied' | 'pending' | 'partial', Ranges>> {}

/** `migrate`: sends the numbered SQL files of a directory to a gateway, and follows their run. */
export function addMigrateCommand(program: Command, output: Output): void {
  const group = program.command('migrate').description('apply the numbered SQL files of a directory');

  directoryOptions(group.command('apply', { isDefault: true }))
    .description('apply the pending files, each once and in order (the default)')
    .option('--dry-run', 'check the files and show their state, but change nothing')
    .option('--to <number>', 'apply no file with a higher number', parseNumber)
    .option('--on-request', 'also apply the files that have the comment -- holdfast:on-request')
    .option('--wait <time>', 'give up if another run has the lock for this time (default: never)', duration)
    .option('--accept-edit', 'continue a statement that was edited after it had changed some of its rows')
    .action((directory: string, options: ApplyOptions) => apply(readDirectory(directory), options, output));

  addGenerateCommands((name) => directoryOptions(group.command(name)), output);

  directoryOptions(group.command('resolve'))
    .description('mark migrations as applied or pending, as after a restore, without running any')
    .option('--applied <numbers>', 'the data have their effects; such as 1-4,7; repeatable', parseRanges)
    .option('--pending <numbers>', 'the data lack their effects, so they will run; repeatable', parseRanges)
    .option(
      '--partial <numbers>',
      'the data match their checkpoints, so they will continue; repeatable',
      parseRanges,
    )
    .action((directory: string, options: ResolveOptions) =>
      resolve(readDirectory(directory), options, output),
    );
}

function directoryOptions(command: Command): Command {
  return connectionOptions(command).argument(
    '[directory]',
    'with files such as 0001_create_users.sql',
    'migrations',
  );
}

type Texts = Readonly<Record<string, string>>;

async function apply(files: Texts, options: ApplyOptions, output: Output): Promise<void> {
  const { to, onRequest, acceptEdit, wait: waitMs, json = false } = options;
  await using client = await openClient(options);
  const readStates = () => listMigrations(client, files, { acceptEdit });
  if (options.dryRun === true) return printStates(await readStates(), json, output);
  using printer = new EventPrinter(output, json);
  const onEvent = (event: MigrationEvent): void => printer.print(event);
  const applied = await migrate(client, files, { to, onRequest, acceptEdit, waitMs, onEvent });
  if (json) return;
  if (applied === 0) output.line('nothing to apply');
  if (onRequest === true) return;
  for (const { file, state, onRequest: isHeld = false } of await readStates())
    if (isHeld && state !== 'applied') output.line(`${file} waits for --on-request`);
}

async function resolve(files: Texts, options: ResolveOptions, output: Output): Promise<void> {
  const { json = false } = options;
  await using client = await openClient(options);
  const versions = (await listMigrations(client, files, { acceptEdit: true })).map(({ version }) => version);
  const [applied, pending, partial] = [options.applied, options.pending, options.partial].map((ranges = []) =>
    ranges.flatMap(([first, last]) => [first, ...versions.filter((one) => first < one && one < last), last]),
  );
  printStates(await resolveMigrations(client, files, { applied, pending, partial }), json, output);
}

/** @throws UsageError */
function readDirectory(directory: string): Texts {
  try {
    return Object.fromEntries(readMigrationFiles(directory).map(({ name, text }) => [name, text]));
  } catch (error) {
    throw error instanceof HoldfastError ? new UsageError(error.detail ?? error.message) : error;
  }
}

/** Parses a list such as `1-3,0007`. A repeated option adds to the earlier ones. */
function parseRanges(text: string, earlier: Ranges = []): Ranges {
  const ranges = text.split(',').map((range) => {
    const [, from = range, to = from] = /^(\d+)-(\d+)$/.exec(range) ?? [];
    const [first, last] = [parseNumber(from), parseNumber(to)];
    if (first > last) throw new UsageError(`${range}: a range begins with its lower number`);
    return [first, last] as const;
  });
  return [...earlier, ...ranges];
}

function printStates(states: readonly MigrationState[], json: boolean, output: Output): void {
  if (json)
    return output.json(
      states.map(({ onRequest, startedAt, appliedAt, ...others }) => ({
        ...others,
        on_request: onRequest,
        started_at: startedAt,
        applied_at: appliedAt,
      })),
    );
  const rows = states.map((one) => [one.file, describeState(one), one.appliedAt ?? '']);
  output.line(columns(['migration', 'state', 'applied'], rows));
}

function describeState({
  state,
  changed,
  restored = [],
  onRequest,
  todo,
  progress,
  failure,
}: MigrationState): string {
  return [
    state === 'in_doubt' ? `in doubt (${restored.join(', ')})` : state,
    progress !== undefined && `${formatCount(changed ?? 0, 'row')} changed`,
    onRequest === true && state !== 'applied' && 'on request',
    todo === true && 'has a gap',
    failure !== undefined && 'failed',
  ]
    .filter((part) => part !== false)
    .join(', ');
}

class EventPrinter implements Disposable {
  readonly #output: Output;
  readonly #isJson: boolean;
  #bar: { readonly place: string; readonly progress: Progress } | undefined;
  #printedMs = performance.now();

  constructor(output: Output, isJson: boolean) {
    this.#output = output;
    this.#isJson = isJson;
  }

  print(event: MigrationEvent): void {
    const output = this.#output;
    if (event.kind === 'waiting') return output.note('following another run, which has the lock');
    const { version, file, changed = 0, progress } = event.migration;
    const place = `${file}, statement ${progress?.statement}`;
    if (this.#bar?.place !== place) this[Symbol.dispose]();
    if (event.kind === 'applied') {
      if (this.#isJson) return output.json({ version, file, changed });
      return output.line(
        `${file} applied${changed === 0 ? '' : `, ${changed} ${changed === 1 ? 'row' : 'rows'} changed`}`,
      );
    }
    const { scanned = 0, total = 0 } = progress ?? {};
    if (total === 0) return;
    this.#bar ??= { place, progress: new Progress(output, place, total, 'rows') };
    this.#bar.progress.update(Math.min(scanned, total), changed);
    if (output.interactive || performance.now() - this.#printedMs < PROGRESS_MS) return;
    this.#printedMs = performance.now();
    output.note(`${place}: ${scanned} of about ${total} rows read, ${changed} changed`);
  }

  [Symbol.dispose](): void {
    this.#bar?.progress[Symbol.dispose]();
    this.#bar = undefined;
  }
}
