import { writeSync } from 'node:fs';

/** Retries for a full pipe before lines are dropped, and the duration of each. */
const RETRIES_MAX = 20;
const RETRY_MS = 1;

type WriteBytes = (bytes: Uint8Array) => number;

const STANDARD_OUTPUT = 1;
const pause = new Int32Array(new SharedArrayBuffer(4));

/** Errors after which later lines may succeed: the reader of a pipe is stalled, or a disk is full. */
const TEMPORARY: ReadonlySet<string | undefined> = new Set(['EAGAIN', 'ENOSPC', 'EDQUOT']);

/**
 * Writes lines to standard output or a file, synchronously, so that the last message of a process is not lost. Writes
 * never block for long: lines are dropped and counted while the reader is stalled or the disk is full, and all lines are
 * dropped after the reader closes the pipe.
 */
export class LineOutput {
  readonly #writeBytes: WriteBytes;
  /** The rest of a partly written line. */
  #rest: Uint8Array = new Uint8Array(0);
  #dropped = 0;
  #stalled = false;
  #closed = false;

  constructor(writeBytes: WriteBytes = (bytes) => writeSync(STANDARD_OUTPUT, bytes)) {
    this.#writeBytes = writeBytes;
  }

  /** Writes one line, which includes its line feed. */
  write(line: string): void {
    if (this.#closed) return;
    if (!this.#flush()) {
      this.#dropped++;
      return;
    }
    if (this.#dropped > 0) {
      const note = `{"level":"warn","time":"${new Date().toISOString()}","msg":"${this.#dropped} lines dropped: they could not be written"}\n`;
      this.#dropped = 0;
      this.#rest = Buffer.from(note + line);
    } else {
      this.#rest = Buffer.from(line);
    }
    this.#flush();
  }

  /** True when everything was written. */
  #flush(): boolean {
    let retries = this.#stalled ? RETRIES_MAX : 0;
    while (this.#rest.length > 0 && !this.#closed) {
      try {
        this.#rest = this.#rest.subarray(this.#writeBytes(this.#rest));
        this.#stalled = false;
      } catch (error) {
        if (!TEMPORARY.has((error as NodeJS.ErrnoException).code)) this.#closed = true;
        else if (retries++ >= RETRIES_MAX) {
          this.#stalled = true;
          return false;
        } else Atomics.wait(pause, 0, 0, RETRY_MS);
      }
    }
    return true;
  }
}
