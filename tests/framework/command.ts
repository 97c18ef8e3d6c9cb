import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { runCommand } from '../../apps/cli/src/run-command.ts';
import { ROOT } from './launched-cluster.ts';

export interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

export interface Running {
  readonly process: ChildProcess;
  readonly ended: Promise<Ended>;
}

type Environment = Readonly<Record<string, string>>;

/** The `holdfast` command as a process in `folder`, with nothing in its environment that is not given here. */
export function startCommand(
  folder: string,
  args: readonly string[],
  environment: Environment = {},
  input = '',
  program = join(ROOT, 'apps/cli/bin/holdfast.js'),
): Running {
  const command = spawn(process.execPath, ['--disable-warning=ExperimentalWarning', program, ...args], {
    cwd: folder,
    env: { PATH: process.env['PATH'], HOME: folder, NO_COLOR: '1', ...environment },
  });
  let [out, err] = ['', ''];
  command.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()));
  command.stderr.on('data', (chunk: Buffer) => (err += chunk.toString()));
  command.stdin.end(input);
  const ended = new Promise<Ended>((resolve) => {
    command.once('close', (code) => resolve({ code, out, err }));
  });
  return { process: command, ended };
}

/** The command of another build, whose package `holdfast` is in `build`. */
export function commandOfBuild(
  build: string,
  args: readonly string[],
  environment: Environment,
): Promise<Ended> {
  return startCommand(build, args, environment, '', join(build, 'dist', 'cli.js')).ended;
}

/**
 * The `holdfast` command in this process: ten times as fast, for tests of what a command does. One at a time, since the
 * environment belongs to the process.
 */
export async function command(args: readonly string[], environment: Environment): Promise<Ended> {
  const before = { ...process.env };
  Object.assign(process.env, environment);
  let err = '';
  const parts: Uint8Array[] = [];
  const print = (text: string): void => void parts.push(Buffer.from(`${text}\n`));
  try {
    const code = await runCommand(args, {
      line: print,
      json: (value) => print(JSON.stringify(value)),
      bytes: (bytes) => void parts.push(bytes.slice()),
      note: (text) => (err += `${text}\n`),
      interactive: false,
    });
    return { code, out: Buffer.concat(parts).toString(), err };
  } finally {
    process.exitCode = undefined;
    for (const name of Object.keys(environment)) {
      if (before[name] === undefined) delete process.env[name];
      else process.env[name] = before[name];
    }
  }
}
