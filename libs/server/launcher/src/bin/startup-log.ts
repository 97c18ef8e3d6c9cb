/** A start that logs more lines than this is not an ordinary one, and its log is shown. */
export const BUFFERED_LINES_MAX = 2000;
const BELOW_ERROR = /^\{"level":"(info|warn)"/;
/** Records of every start: the processes start at the same time, and warn until they have found each other. */
const ROUTINE = /^\{"level":"info"|"msg":"(cannot connect to a node yet|not ready)"/;

type Print = (name: string, line: string) => void;

/** Buffers the log of a starting cluster until the outcome is known. Errors and lines that are not log records pass at once. */
export class StartupLog {
  readonly #print: Print;
  #buffer: [name: string, line: string][] | undefined = [];

  constructor(print: Print) {
    this.#print = print;
  }

  write(name: string, line: string): void {
    if (this.#buffer === undefined || !BELOW_ERROR.test(line)) this.#print(name, line);
    else if (this.#buffer.push([name, line]) > BUFFERED_LINES_MAX) this.flush();
  }

  /** Discards the buffered records that a successful start has made obsolete. */
  discardRoutine(): void {
    this.#buffer = this.#buffer?.filter(([, line]) => !ROUTINE.test(line));
  }

  /** Prints the buffered lines, and stops buffering. */
  flush(): void {
    for (const [name, line] of this.#buffer ?? []) this.#print(name, line);
    this.#buffer = undefined;
  }
}
