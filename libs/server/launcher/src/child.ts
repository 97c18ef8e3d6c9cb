import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { SUPERVISED_VARIABLE } from '@holdfast/service';
import { chooseRuntimeFlags } from './runtime-flags.ts';

/** How long a process may take to stop gracefully. */
export const STOP_MS = 15_000;

/** How a process ended. */
export interface Ending {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** `exit code 1`, `signal SIGKILL`. */
export function describeEnding({ code, signal }: Ending): string {
  return signal === null ? `exit code ${code}` : `signal ${signal}`;
}

/** Why a process says that it ends. */
export interface LastWords {
  readonly message: string;
  /** Of the table of errors, when the reason has one. */
  readonly code: string | undefined;
}

/** Of a line of a log that says why its process ends; undefined for any other line. */
export function readLastLines(line: string): LastWords | undefined {
  if (!line.includes('"level":"fatal"')) return undefined;
  try {
    const { msg, err } = JSON.parse(line) as {
      readonly msg?: string;
      readonly err?: { readonly code?: string };
    };
    return { message: String(msg), code: err?.code };
  } catch {
    return undefined;
  }
}

interface Program {
  /** `node-1`, `gateway`, `etcd-2`. */
  readonly name: string;
  /** Variables of its environment. It inherits all others, except those that begin with `HOLDFAST_`. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Opens the message channel of Node.js. */
  readonly ipc?: boolean;
}

/** One of our servers. It runs with the flags of production, and stops when this process is gone. */
export interface Server extends Program {
  /** The file that Node.js runs. */
  readonly entry: string;
  /** Further flags of Node.js. */
  readonly nodeFlags?: readonly string[];
}

/** Any other program. It stays in our process group, so that Ctrl-C reaches it. */
export interface Command extends Program {
  readonly command: string;
  readonly args: readonly string[];
}

/** A function that gets every line, or a file to append to. */
export type Output = ((line: string) => void) | { readonly logFile: string };

/** One started process. */
export class Child {
  readonly name: string;
  readonly pid: number;
  readonly process: ChildProcess;
  readonly ended: Promise<Ending>;
  #running = true;
  #lastWords: LastWords | undefined;

  /** @throws Error when the process cannot be started at all. */
  constructor(program: Server | Command, output: Output) {
    const log = typeof output === 'function' ? 'pipe' : openSync(output.logFile, 'a');
    this.process = spawnProgram(program, log);
    if (log !== 'pipe') closeSync(log);
    const { pid, stdout, stderr } = this.process;
    if (pid === undefined) throw new Error(`${program.name} could not be started`);
    this.name = program.name;
    this.pid = pid;
    for (const stream of [stdout, stderr]) {
      if (stream === null || typeof output !== 'function') continue;
      createInterface({ input: stream }).on('line', (line) => {
        this.#lastWords = readLastLines(line) ?? this.#lastWords;
        output(line);
      });
    }
    this.ended = new Promise((resolve) => {
      this.process.once('close', (code, signal) => {
        this.#running = false;
        resolve({ code, signal });
      });
    });
  }

  get running(): boolean {
    return this.#running;
  }

  /** What it said last about why it could not go on. Unknown when its output goes to a file. */
  get lastWords(): LastWords | undefined {
    return this.#lastWords;
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#running) this.process.kill(signal);
  }

  /** Sends SIGKILL, which also ends a frozen process, and waits for the end. */
  kill(): Promise<Ending> {
    this.signal('SIGKILL');
    return this.ended;
  }

  /** Sends SIGTERM and waits for the end. After `graceMs`, it calls `onTimeout` and kills the process. */
  async stop(graceMs = STOP_MS, onTimeout?: () => void): Promise<Ending> {
    const timer = setTimeout(() => {
      onTimeout?.();
      this.signal('SIGKILL');
    }, graceMs);
    // A process that SIGSTOP has frozen would not handle SIGTERM.
    this.signal('SIGCONT');
    this.signal('SIGTERM');
    const ending = await this.ended;
    clearTimeout(timer);
    return ending;
  }
}

function spawnProgram(program: Server | Command, log: 'pipe' | number): ChildProcess {
  const env = { ...withoutSettings(process.env), ...program.settings };
  const outputs = [log, log, ...(program.ipc === true ? (['ipc'] as const) : [])];
  if ('command' in program)
    return spawn(program.command, program.args, { env, stdio: ['ignore', ...outputs] });
  return spawn(
    process.execPath,
    [...chooseRuntimeFlags(program.entry), ...(program.nodeFlags ?? []), program.entry],
    {
      env: { ...env, [SUPERVISED_VARIABLE]: '1' },
      stdio: ['pipe', ...outputs],
      // In a group of its own, Ctrl-C reaches only the supervisor, which then stops all servers in order.
      detached: true,
    },
  );
}

/** What was meant for this process must not configure its children. */
function withoutSettings(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith('HOLDFAST_')));
}
