import { escapeControls } from '@holdfast/io';

/** The output of a command: results go to standard output, everything else to standard error. Tests can replace it. */
export interface Output {
  line(text: string): void;
  json(value: unknown): void;
  bytes(bytes: Uint8Array): void;
  /** Waits until all results are written. @throws OutputError */
  flush?(): Promise<void>;
  /** Messages for users. */
  note(text: string): void;
  /** Whether progress can be overwritten. */
  readonly interactive: boolean;
  /** Calls `erase` once, before the next output, which must not share a line with a progress bar. */
  beforeNext?(erase: () => void): void;
}

/** Standard output is closed, or its disk is full. */
export class OutputError extends Error {
  override readonly name = 'OutputError';
  /** The results that were not written, or only in part. */
  readonly unwritten: string;

  constructor(cause: Error, unwritten: string) {
    super(`the output cannot be written: ${cause.message}`, { cause });
    this.unwritten = unwritten;
  }

  /** The reader has stopped, as `head` does. */
  get isClosedPipe(): boolean {
    return (this.cause as NodeJS.ErrnoException).code === 'EPIPE';
  }
}

const LINE_FEED = 0x0a;

let eraseProgress: (() => void) | undefined;

let lastPrint = Promise.resolve();
let failure: Error | undefined;
let unwritten = '';

function write(
  stream: NodeJS.WriteStream,
  data: string | Uint8Array,
  done?: (error?: Error | null) => void,
): void {
  eraseProgress?.();
  eraseProgress = undefined;
  // Keys and values can contain sequences that a terminal would execute. Pipes and files get the exact bytes.
  stream.write(stream.isTTY ? escapeControls(Buffer.from(data).toString()) : data, done);
}

function print(data: string | Uint8Array): void {
  lastPrint = new Promise((resolve) => {
    write(process.stdout, data, (error) => {
      if (error) {
        failure ??= error;
        unwritten += Buffer.from(data).toString();
      }
      resolve();
    });
  });
}

export const standardOutput: Output = {
  line: (text) => print(`${text}\n`),
  json: (value) => print(`${JSON.stringify(value)}\n`),
  bytes(bytes) {
    print(bytes);
    // Otherwise the prompt of the terminal would follow the value directly.
    if (process.stdout.isTTY && bytes.at(-1) !== LINE_FEED) print('\n');
  },
  async flush() {
    await lastPrint;
    if (failure !== undefined) throw new OutputError(failure, unwritten);
  },
  note: (text) => write(process.stderr, `${text}\n`),
  interactive: process.stderr.isTTY,
  beforeNext: (erase) => void (eraseProgress = erase),
};
