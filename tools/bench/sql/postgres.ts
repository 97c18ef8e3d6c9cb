import { execFileSync } from 'node:child_process';
import { chownSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { findBinary } from '../harness/systems/find-binary.ts';

/** One PostgreSQL server without parallel workers, in a temporary directory and on a Unix socket there. */
export class Postgres implements Disposable {
  readonly #programs: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'holdfast-postgres-'));
  /** The server refuses to run as root. */
  readonly #user = process.getuid?.() === 0 ? { uid: readId('-u'), gid: readId('-g') } : undefined;

  /** @throws Error when it is not installed */
  constructor() {
    const initdb = findBinary(['initdb'], 'INITDB_BIN');
    if (initdb === undefined) throw new Error('no initdb on PATH, and no INITDB_BIN');
    this.#programs = dirname(realpathSync(initdb));
    if (this.#user !== undefined) chownSync(this.#directory, this.#user.uid, this.#user.gid);
    this.#run('initdb', ['--pgdata=data', '--username=postgres', '--auth=trust', '--no-sync', '--locale=C']);
    const settings = `-k ${this.#directory} -h '' -c max_parallel_workers=0 -c max_parallel_workers_per_gather=0`;
    this.#run('pg_ctl', ['start', '--pgdata=data', '--log=log', '--wait', '-o', settings]);
  }

  /** The directory of its socket. */
  get host(): string {
    return this.#directory;
  }

  /** Runs a script of `psql`. @returns what it has printed */
  execute(script: string): string {
    const options = ['--no-psqlrc', '--no-align', '--tuples-only', '--quiet', '--set=ON_ERROR_STOP=1'];
    return this.#run('psql', [...options, `--host=${this.#directory}`, '--username=postgres'], script);
  }

  /** The milliseconds until `psql` has all rows of a statement. @param before runs first on the same connection, to warm it up */
  measure(statement: string, before = statement): number {
    const printed = this.execute(`\\o /dev/null\n${before};\n\\timing on\n${statement};`);
    return Number(/Time: ([\d.]+) ms/.exec(printed)?.[1]);
  }

  [Symbol.dispose](): void {
    this.#run('pg_ctl', ['stop', '--pgdata=data', '--mode=immediate']);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #run(program: string, args: readonly string[], input = ''): string {
    const options = { ...this.#user, cwd: this.#directory, env: { LC_ALL: 'C' }, maxBuffer: 2 ** 28 };
    return execFileSync(join(this.#programs, program), args, { ...options, input, encoding: 'utf8' });
  }
}

function readId(flag: string): number {
  return Number(execFileSync('id', [flag, 'nobody'], { encoding: 'utf8' }));
}
