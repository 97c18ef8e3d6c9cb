import { styleText } from 'node:util';
import { escapeControls } from '@holdfast/io';

const COLOURS = ['cyan', 'magenta', 'blue', 'green', 'yellow'] as const;
const LEVEL_COLOURS: Readonly<Record<string, 'red' | 'yellow' | 'gray'>> = {
  fatal: 'red',
  error: 'red',
  warn: 'yellow',
  debug: 'gray',
  trace: 'gray',
};

/** Prints the lines of several processes, each with the name of its process in front. */
export class LogPrinter {
  readonly #width: number;
  readonly #names: readonly string[];

  constructor(names: readonly string[]) {
    this.#names = names;
    this.#width = Math.max(...names.map((name) => name.length));
  }

  print(name: string, line: string): void {
    const colour = COLOURS[this.#names.indexOf(name) % COLOURS.length] ?? 'cyan';
    console.log(`${styleText(colour, `${name.padEnd(this.#width)} |`)} ${readable(line)}`);
  }
}

/** A JSON log line as a person reads it; any other line as it is. */
export function readable(line: string): string {
  if (!line.startsWith('{')) return escapeControls(line);
  let fields: Record<string, unknown>;
  try {
    fields = JSON.parse(line) as Record<string, unknown>;
  } catch {
    return escapeControls(line);
  }
  const { level, time, msg, app: _app, err, ...rest } = fields;
  const details = Object.entries(rest).map(([name, value]) => `${toText(name)}=${toText(value)}`);
  const { stack, code } = (err ?? {}) as { readonly stack?: unknown; readonly code?: unknown };
  // The message of a node that the cluster rejects is an instruction for the operator, which a stack would bury.
  const trace = stack === undefined || String(code).startsWith('HF_NODE_') ? '' : `\n${toText(stack)}`;
  const text = [toText(time).slice(11, 23), toText(level).padEnd(5), toText(msg), ...details].join(' ');
  const colour = LEVEL_COLOURS[toText(level)];
  return (colour === undefined ? text : styleText(colour, text)) + trace;
}

function toText(value: unknown): string {
  return escapeControls(typeof value === 'string' ? value : (JSON.stringify(value) ?? ''));
}
