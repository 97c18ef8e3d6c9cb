import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type Command, UnrecoverableError, type Server, until } from '@holdfast/launcher';

/** A server that does not come up within this time is given up. */
const START_MS_MAX = 60_000;
const TAIL_LINES = 20;

/** A process of a benchmark. Its output goes to `<directory>/<name>.log`. */
export class LoggedChild extends Child {
  readonly #logFile: string;

  constructor(directory: string, program: Server | Command) {
    const logFile = join(directory, `${program.name}.log`);
    super(program, { logFile });
    this.#logFile = logFile;
  }

  logTail(): string {
    return readFileSync(this.#logFile, 'utf8').split('\n').slice(-TAIL_LINES).join('\n');
  }
}

/**
 * Polls until `check` is true. When it never is, or one of the children ends, all of them are killed.
 *
 * @throws Error with the last lines of the children's output.
 */
export async function waitUntil(
  what: string,
  children: readonly LoggedChild[],
  check: () => Promise<boolean>,
): Promise<void> {
  try {
    await until(`${what} is ready`, START_MS_MAX, () => {
      const ended = children.find(({ running }) => !running);
      if (ended !== undefined) throw new UnrecoverableError(`${ended.name} has ended`);
      return check();
    });
  } catch (error) {
    await Promise.all(children.map((child) => child.kill()));
    throw new Error([String(error), ...children.map((child) => child.logTail())].join('\n'), {
      cause: error,
    });
  }
}
