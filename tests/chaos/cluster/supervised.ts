import { existsSync, readFileSync, statSync } from 'node:fs';
import { Child, type Ending, type Server } from '@holdfast/launcher';

export interface Program extends Server {
  /** Gets everything that the process writes. */
  readonly logFile: string;
}

/** Bytes of a log that are worth printing. */
const TAIL_BYTES = 4_000;

/**
 * A program that is started, stopped, frozen and killed again and again. A life that ends without having been asked to
 * is reported: that is a failure of the program.
 */
export class Supervised {
  readonly program: Program;
  readonly #onUnexpectedEnd: (ending: Ending) => void;
  #child: Child | undefined;
  #ended: Promise<Ending> | undefined;
  #endExpected = false;
  #frozen = false;
  #logStart = 0;

  constructor(program: Program, onUnexpectedEnd: (ending: Ending) => void) {
    this.program = program;
    this.#onUnexpectedEnd = onUnexpectedEnd;
    process.on('exit', this.#killAtExit);
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  get frozen(): boolean {
    return this.#frozen;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** @param mayEnd the process may end by itself: the caller waits for it and checks its result. */
  start(mayEnd = false): void {
    if (this.#child !== undefined) return;
    const { logFile } = this.program;
    this.#logStart = existsSync(logFile) ? statSync(logFile).size : 0;
    this.#child = new Child(this.program, { logFile });
    this.#endExpected = mayEnd;
    this.#frozen = false;
    this.#ended = this.#child.ended.then((ending) => {
      this.#child = undefined;
      this.#frozen = false;
      if (!this.#endExpected) this.#onUnexpectedEnd(ending);
      return ending;
    });
  }

  /** SIGKILL, which reaches a frozen process too. Resolves when it is gone. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** SIGTERM: the orderly way. Undefined when nothing runs. */
  terminate(): Promise<Ending | undefined> {
    return this.#end('SIGTERM');
  }

  /** How the present life ends; undefined when there is none. */
  ended(): Promise<Ending | undefined> {
    return this.#child === undefined
      ? Promise.resolve(undefined)
      : (this.#ended ?? Promise.resolve(undefined));
  }

  freeze(): void {
    this.#child?.signal('SIGSTOP');
    this.#frozen = this.running;
  }

  thaw(): void {
    if (this.#frozen) this.#child?.signal('SIGCONT');
    this.#frozen = false;
  }

  /** What this life, or the last one, has written. */
  log(): string {
    try {
      return readFileSync(this.program.logFile).subarray(this.#logStart).toString();
    } catch {
      return '';
    }
  }

  logTail(): string {
    return this.log().slice(-TAIL_BYTES);
  }

  async #end(signal: NodeJS.Signals): Promise<Ending | undefined> {
    const child = this.#child;
    if (child === undefined) return undefined;
    this.#endExpected = true;
    child.signal(signal);
    if (this.#frozen && signal !== 'SIGKILL') this.thaw();
    return this.#ended;
  }

  readonly #killAtExit = (): void => {
    this.#child?.signal('SIGKILL');
  };
}
