/**
 * `holdfast run <directory>`: runs the processes of one machine, each with the variables of its settings file in that
 * directory, as `holdfast init` creates it: `data-node.env`, `data-node-2.env` and so on, likewise for
 * `gateway`, and `admin.env`. When one of them ends, all are stopped, so that a service manager notices.
 */
import { existsSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { isatty } from 'node:tty';
import { asError } from '@holdfast/io';
import { Child, describeEnding } from '../child.ts';
import { findEntryPoint } from '../installation.ts';
import { readSettingsFile } from '../settings-file.ts';

const APPS = ['data-node', 'gateway', 'admin'] as const;
/** A last resort, in milliseconds: the processes end themselves after the longest times that their settings allow. */
const STOP_MS_MAX = 2 * 3_600_000;

const [directory, ...surplus] = process.argv.slice(2);
if (directory === undefined || surplus.length > 0) fail('usage: holdfast run <directory>');
const files = existsSync(directory) ? readdirSync(directory).toSorted() : [];
const processes = APPS.flatMap((app) =>
  files
    .filter((file) => new RegExp(`^${app}(-\\d+)?\\.env$`).test(file))
    .map((file) => ({ app, name: file.slice(0, -'.env'.length) })),
);
if (processes.length === 0) fail(`${directory} has none of ${APPS.map((app) => `${app}.env`).join(', ')}`);

// This file runs as a bundle, in `dist` beside those of the servers.
const root = dirname(import.meta.dirname);
// Paths in the settings are relative to their directory.
process.chdir(directory);
const servers = processes.map(({ app, name }) => ({
  name,
  entry: findEntryPoint(root, app),
  settings: readSettings(`${name}.env`),
}));
// The processes must be stopped in order even when nothing reads their log any more.
process.stdout.on('error', () => undefined);
const children = servers.map((server) => new Child(server, (line) => process.stdout.write(`${line}\n`)));

let isStopping = false;
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => void stop());
// In a terminal, the signal means that it has been closed.
const isInTerminal = isatty(process.stdout.fd);
process.on('SIGHUP', () => {
  if (isInTerminal) void stop();
  else for (const child of children) child.signal('SIGHUP');
});
for (const child of children) void supervise(child);

function readSettings(file: string): Record<string, string> {
  try {
    return readSettingsFile(file);
  } catch (error) {
    return fail(`holdfast run: ${asError(error).message}`);
  }
}

async function supervise(child: Child): Promise<void> {
  const ending = await child.ended;
  if (ending.code !== 0) {
    process.exitCode = 1;
    process.stderr.write(`holdfast run: ${child.name} has ended with ${describeEnding(ending)}\n`);
  }
  await stop();
}

/** The data nodes are last, because the others complete their requests with them. */
async function stop(): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  for (const isNode of [false, true]) {
    const group = children.filter(({ name }) => name.startsWith('data-node') === isNode);
    await Promise.all(group.map((child) => child.stop(STOP_MS_MAX)));
  }
}

function fail(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}
