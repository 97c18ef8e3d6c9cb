import { setTimeout as sleep } from 'node:timers/promises';
import { afterChange, type Indexes, type IndexInfo } from '@holdfast/client';
import { formatField, formatCount } from '@holdfast/io';
import { type Command, InvalidArgumentError } from 'commander';
import { ClusterError, EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, withClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { duration } from '../usage-error.ts';

interface IndexField {
  readonly path: string;
  readonly order: 'asc' | 'desc';
}

interface BuildOptions extends ConnectionOptions {
  /** Longest wait until the index is complete, in milliseconds; 0 = do not wait. */
  readonly wait: number;
}

interface CreateOptions extends BuildOptions {
  readonly unique: boolean;
  readonly global: boolean;
  readonly where?: string;
}

const WAIT_DEFAULT = '1h';
const POLL_MS = 200;

/** `index`: the indexes of a keyspace. */
export function addIndexCommands(program: Command, output: Output): void {
  const indexes = program
    .command('index')
    .description('make, list, check and delete indexes over JSON values');
  const show = ({ json }: ConnectionOptions, row: IndexInfo): void => {
    if (json === true) output.json(toJson(row));
    else output.line(formatTable([row]));
  };

  connectionOptions(indexes.command('list'))
    .description('the indexes of a keyspace')
    .argument('<keyspace>')
    .action((keyspace: string, options: ConnectionOptions) =>
      withClient(options, async ({ indexes: all }) => {
        const rows = await all.list(keyspace);
        if (options.json === true) output.json(rows.map(toJson));
        else output.line(formatTable(rows));
      }),
    );

  named(indexes.command('show'))
    .description('one index, and how far it is built')
    .action((keyspace: string, name: string, options: ConnectionOptions) =>
      withClient(options, async ({ indexes: all }) => show(options, await all.describe(keyspace, name))),
    );

  building(named(indexes.command('create')))
    .description('make an index, and wait until queries use it')
    .argument(
      '<fields...>',
      'paths into the documents: city, address.zip, age:desc, items[*].sku, LOWER(email)',
      parseFields,
    )
    .option('--unique', 'no two rows have the same values; fails when some do', false)
    .option('--global', 'a query for few rows asks only their ranges; writes take longer', false)
    .option('--where <condition>', "only the rows that satisfy a condition: status = 'open'")
    .action((keyspace: string, name: string, fields: readonly IndexField[], options: CreateOptions) =>
      withClient(options, async ({ indexes: all }) => {
        await all.create(keyspace, name, fields, {
          unique: options.unique,
          global: options.global,
          where: options.where,
        });
        show(options, await built(all, keyspace, name, options, output));
      }),
    );

  building(named(indexes.command('rebuild')))
    .description('rebuild an index; no query uses it until it is complete')
    .action((keyspace: string, name: string, options: BuildOptions) =>
      withClient(options, async ({ indexes: all }) => {
        await all.rebuild(keyspace, name);
        show(options, await built(all, keyspace, name, options, output));
      }),
    );

  named(indexes.command('delete'))
    .description('delete an index, but not the rows')
    .action((keyspace: string, name: string, options: ConnectionOptions) =>
      withClient(options, async ({ indexes: all }) => {
        await all.delete(keyspace, name);
        if (options.json === true) output.json({ name, state: 'dropping' });
        else output.line(`${name} deleted`);
      }),
    );

  named(indexes.command('verify'))
    .description('compare an index with the rows; exits with 1 when they differ')
    .action((keyspace: string, name: string, options: ConnectionOptions) =>
      withClient(options, async ({ indexes: all }) => {
        using progress = new Progress(output, 'verify', 0, 'rows and entries');
        const found = await all.verify(keyspace, name, { onProgress: (done) => progress.update(0, done) });
        const { rows, entries, missing, foreign } = found;
        if (missing.length + foreign.length > 0) process.exitCode = EXIT.refused;
        if (options.json === true) return output.json(found);
        output.line(`${formatCount(rows, 'row')} and ${entries} entries compared`);
        for (const key of missing) output.line(`missing\t${formatField(key)}`);
        for (const key of foreign) output.line(`foreign\t${formatField(key)}`);
      }),
    );
}

function named(command: Command): Command {
  return connectionOptions(command).argument('<keyspace>').argument('<name>', 'of the index');
}

function building(command: Command): Command {
  return command.option(
    '--wait <time>',
    'how long to wait until it is complete, 0s = not at all; the build continues in any case',
    duration,
    duration(WAIT_DEFAULT),
  );
}

/** @throws ClusterError when the build fails or takes longer than the wait */
async function built(
  indexes: Indexes,
  keyspace: string,
  name: string,
  { wait }: BuildOptions,
  output: Output,
): Promise<IndexInfo> {
  const endMs = performance.now() + wait;
  using progress = new Progress(output, `building ${name}`, 0, 'rows');
  for (;;) {
    const index = await afterChange('the build continues', () => indexes.describe(keyspace, name));
    const { state, reason, rows } = index;
    progress.update(0, rows);
    if (state === 'failed') {
      throw new ClusterError({
        status: 409,
        code: 'HF_INDEX_INVALID',
        detail: reason,
        outcome: 'not_applied',
      });
    }
    if (state === 'ready' || wait === 0) return index;
    if (performance.now() > endMs) {
      const detail = `${name} is not complete yet; the build continues: holdfast index show ${keyspace} ${name}`;
      throw new ClusterError({ status: 504, code: 'HF_TIMEOUT', detail, outcome: 'unknown' });
    }
    await sleep(POLL_MS);
  }
}

function parseFields(text: string, before: readonly IndexField[] = []): readonly IndexField[] {
  const [, path, order = 'asc'] = /^(.+?)(?::(asc|desc))?$/.exec(text) ?? [];
  if (path === undefined) throw new InvalidArgumentError('a path, and if you like :asc or :desc.');
  return [...before, { path, order: order as IndexField['order'] }];
}

/** An index with the members of the HTTP API. */
function toJson({ rangesReady, ...info }: IndexInfo): object {
  return { ...info, ranges_ready: rangesReady };
}

function formatTable(rows: readonly IndexInfo[]): string {
  return columns(
    ['name', 'state', 'rows', 'ranges', 'fields'],
    rows.map(({ name, state, rows: count, ranges, rangesReady: ready, fields, unique, global, where }) => [
      name,
      unique || global ? `${state}, ${unique ? 'unique' : 'global'}` : state,
      count,
      `${ready}/${ranges}`,
      fields.map(({ path, order }) => (order === 'desc' ? `${path}:desc` : path)).join(' ') +
        (where === undefined ? '' : ` WHERE ${where}`),
    ]),
  );
}
