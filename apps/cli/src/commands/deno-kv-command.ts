import { existsSync } from 'node:fs';
import { formatCount } from '@holdfast/io';
import type { Command } from 'commander';
import { EXIT } from '../cluster-error.ts';
import type { ConnectionOptions } from '../connection.ts';
import { readConnectUrl } from '../deno-kv/connect-source.ts';
import { readSqliteFile } from '../deno-kv/sqlite-source.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { IMPORT_DEADLINE_MS, importRows } from '../rows/import-rows.ts';
import { checkImportTarget, chooseOverwrite } from '../rows/keyspace-values.ts';
import { ClientStore } from '../store/client-store.ts';
import { UsageError } from '../usage-error.ts';

interface DenoKvOptions extends ConnectionOptions {
  readonly keyspace: string;
  readonly rate?: number;
  readonly overwrite?: boolean;
}

const TOKEN_VARIABLE = 'DENO_KV_ACCESS_TOKEN';

/** `import deno-kv`. It has the options of `import`. */
export function addDenoKvCommand(parent: Command, output: Output): void {
  parent
    .command('deno-kv')
    .argument('<source>', `a database file of Deno KV, or its URL (with the token in ${TOKEN_VARIABLE})`)
    .description('write the entries of a Deno KV database, for `Deno.openKv` with this cluster')
    .action((source: string, _options: unknown, command: Command) =>
      importDenoKv(source, command.optsWithGlobals<DenoKvOptions>(), output),
    );
}

async function importDenoKv(source: string, options: DenoKvOptions, output: Output): Promise<void> {
  const { keyspace, rate, json = false } = options;
  const isUrl = /^https?:/.test(source);
  const token = process.env[TOKEN_VARIABLE];
  if (isUrl && token === undefined) throw new UsageError(`${TOKEN_VARIABLE} has the token of ${source}`);
  if (!isUrl && !existsSync(source)) throw new UsageError(`${source}: there is no such file`);
  await using store = await ClientStore.open({ deadlineMs: IMPORT_DEADLINE_MS, ...options });
  const described = await store.describe(keyspace, false);
  checkImportTarget(described, output);
  using progress = new Progress(output, 'import', 0, 'entries');
  let refused = 0;
  const { written } = await importRows(isUrl ? readConnectUrl(source, token ?? '') : readSqliteFile(source), {
    mayReorder: false,
    overwrite: await chooseOverwrite(store, described, options),
    store,
    keyspace,
    keyspaceId: described?.id,
    skip: 0,
    rowsPerSecond: rate,
    stopped: () => false,
    onRefused({ line, message }) {
      refused += 1;
      output.note(`entry ${line}: ${message}`);
    },
    onProgress: (entries) => progress.update(0, entries),
  });
  if (json) output.json({ written, refused });
  else
    output.line(
      `${formatCount(written, 'entry', 'entries')} written${refused === 0 ? '' : `, ${refused} refused`}`,
    );
  if (refused > 0) process.exitCode = EXIT.refused;
}
