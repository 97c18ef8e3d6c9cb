import { createReadStream, createWriteStream, existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { constants, createGzip } from 'node:zlib';

/** An earlier file: the name of the log, and the time of its end. */
const EARLIER = /^\.\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z(\.gz)?$/;
const PART = '.part';

interface LogArchiveOptions {
  /** The current log file. */
  readonly path: string;
  readonly directory: string;
  /** Most bytes of all earlier files. */
  readonly bytesMax: number;
}

/** The earlier files of a log: compressed, and limited in total size. */
export class LogArchive {
  readonly #options: LogArchiveOptions;
  #sweeping: Promise<void> | undefined;
  #again = false;

  constructor(options: LogArchiveOptions) {
    this.#options = options;
  }

  /** A free path for the current file, beside it: `node.log.2026-12-22T21-06-30.123Z`. */
  nextPath(): string {
    const { path, directory } = this.#options;
    for (let wallMs = Date.now(); ; wallMs++) {
      const name = `${basename(path)}.${new Date(wallMs).toISOString().replaceAll(':', '-')}`;
      const earlier = join(dirname(path), name);
      if (!existsSync(earlier) && !existsSync(join(directory, `${name}.gz`))) return earlier;
    }
  }

  /** Compresses earlier files and removes the oldest, in the background. Failures are tried again with the next call. */
  sweep(): void {
    if (this.#sweeping !== undefined) {
      this.#again = true;
      return;
    }
    this.#sweeping = this.#run().finally(() => (this.#sweeping = undefined));
  }

  async settled(): Promise<void> {
    await this.#sweeping;
  }

  async #run(): Promise<void> {
    do {
      this.#again = false;
      try {
        await this.#compress();
      } catch {
        // A full disk, for example: the files stay as they are, and count for the limit.
      }
      await this.#removeOldest().catch(() => undefined);
    } while (this.#again);
  }

  async #compress(): Promise<void> {
    const { path, directory } = this.#options;
    const names = (await this.#earlierIn(dirname(path))).filter((name) => !name.endsWith('.gz'));
    if (names.length === 0) return;
    await mkdir(directory, { recursive: true });
    for (const name of names) {
      const [from, to] = [join(dirname(path), name), join(directory, `${name}.gz`)];
      const gzip = createGzip({ level: constants.Z_BEST_SPEED });
      await pipeline(createReadStream(from), gzip, createWriteStream(to + PART, { mode: 0o640 }));
      await rename(to + PART, to);
      await rm(from);
    }
  }

  async #removeOldest(): Promise<void> {
    const { path, directory, bytesMax } = this.#options;
    const paths = new Set<string>();
    for (const place of [dirname(path), directory]) {
      for (const name of await this.#earlierIn(place)) paths.add(join(place, name));
    }
    const newestFirst = [...paths].toSorted((a, b) => (basename(a) < basename(b) ? 1 : -1));
    let bytes = 0;
    for (const earlier of newestFirst) {
      bytes += (await stat(earlier)).size;
      if (bytes > bytesMax) await rm(earlier);
    }
  }

  /** Names in the order of time. */
  async #earlierIn(place: string): Promise<readonly string[]> {
    const name = basename(this.#options.path);
    const all = await readdir(place).catch((): string[] => []);
    return all.filter((one) => one.startsWith(name) && EARLIER.test(one.slice(name.length))).toSorted();
  }
}
