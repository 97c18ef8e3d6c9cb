import { closeSync, fstatSync, mkdirSync, openSync, renameSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LogArchive } from './log-archive.ts';

const HOUR_MS = 3_600_000;
const LINE_FEED = 10;
/** Readable for the user of the process and its group: logs have addresses and names. */
const FILE_MODE = 0o640;

export interface LogFileOptions {
  /** One file per process. Its directory is created. */
  readonly path: string;
  /** The file is replaced before it becomes larger. */
  readonly bytesMax: number;
  /** The file is replaced by the first line after this time. */
  readonly hoursMax: number;
  /** Directory of the compressed earlier files. Default: `archive` beside the file. */
  readonly archive?: string | undefined;
  /** Beyond it, the oldest files are removed. */
  readonly archiveBytesMax: number;
}

/**
 * A log file that is replaced when it is large or old. Writes are synchronous, so that the last message of a process is
 * not lost; earlier files are compressed in the background.
 */
export class LogFile {
  readonly #options: LogFileOptions;
  readonly #archive: LogArchive;
  #file: number;
  #bytes: number;
  #sinceMs: number;
  /** Whether the last byte ended a line. */
  #isWhole = true;

  /** @throws Error when the file cannot be opened */
  constructor(options: LogFileOptions) {
    const { path, archive = join(dirname(path), 'archive'), archiveBytesMax } = options;
    this.#options = options;
    mkdirSync(dirname(path), { recursive: true });
    this.#file = openSync(path, 'a', FILE_MODE);
    const { size, birthtimeMs } = fstatSync(this.#file);
    this.#bytes = size;
    this.#sinceMs = size === 0 ? Date.now() : birthtimeMs;
    this.#archive = new LogArchive({ path, directory: archive, bytesMax: archiveBytesMax });
    // Files of a process that has ended before they were compressed.
    this.#archive.sweep();
  }

  /** Writes to the current file, and returns the number of written bytes. @throws Error of the file system */
  readonly write = (bytes: Uint8Array): number => {
    const { bytesMax, hoursMax } = this.#options;
    const isDue = this.#bytes + bytes.length > bytesMax || Date.now() - this.#sinceMs > hoursMax * HOUR_MS;
    if (isDue && this.#isWhole && this.#bytes > 0) this.#replace();
    const written = writeSync(this.#file, bytes);
    this.#bytes += written;
    this.#isWhole = written > 0 && bytes[written - 1] === LINE_FEED;
    return written;
  };

  /** Resolves when all earlier files are compressed. */
  settled(): Promise<void> {
    return this.#archive.settled();
  }

  #replace(): void {
    const { path } = this.#options;
    try {
      renameSync(path, this.#archive.nextPath());
      const next = openSync(path, 'a', FILE_MODE);
      closeSync(this.#file);
      this.#file = next;
      this.#bytes = 0;
    } catch {
      // The old file stays open: a longer log is better than none.
    }
    this.#sinceMs = Date.now();
    this.#archive.sweep();
  }
}
