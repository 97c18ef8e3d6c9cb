/** The output of a command: results go to standard output, everything else to standard error. Tests can replace it. */
export interface Output {
  line(text: string): void;
  json(value: unknown): void;
  bytes(bytes: Uint8Array): void;
  /** Messages for users. */
  note(text: string): void;
  /** Whether progress can be overwritten. */
  readonly interactive: boolean;
  /** Calls `erase` once, before the next output, which must not share a line with a progress bar. */
  beforeNext?(erase: () => void): void;
}

const LINE_FEED = 0x0a;

let eraseProgress: (() => void) | undefined;

function write(stream: NodeJS.WriteStream, data: string | Uint8Array): void {
  eraseProgress?.();
  eraseProgress = undefined;
  stream.write(data);
}

/** Keys and values can contain sequences that a terminal would execute. */
function withoutControls(text: string): string {
  return text.replaceAll(
    /[^\P{Cc}\t\n]/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

export const standardOutput: Output = {
  line: (text) => write(process.stdout, `${process.stdout.isTTY ? withoutControls(text) : text}\n`),
  json: (value) => write(process.stdout, `${JSON.stringify(value)}\n`),
  bytes(bytes) {
    write(process.stdout, bytes);
    // Otherwise the prompt of the terminal would follow the value directly. Pipes and files get the exact bytes.
    if (process.stdout.isTTY && bytes.at(-1) !== LINE_FEED) write(process.stdout, '\n');
  },
  note: (text) => write(process.stderr, `${text}\n`),
  interactive: process.stderr.isTTY,
  beforeNext: (erase) => void (eraseProgress = erase),
};
