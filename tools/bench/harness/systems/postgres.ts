import { execFileSync } from 'node:child_process';
import { chownSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freeClusterPorts, HOST, until } from '@holdfast/launcher';
import { findBinary } from './find-binary.ts';

const DEFAULT_PORT = 5432;
const STANDBYS_READY_MS = 30_000;

/** PostgreSQL without parallel workers, in a temporary directory and on a Unix socket there. */
export class Postgres implements Disposable {
  readonly port: number;
  readonly #programs: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'holdfast-postgres-'));
  /** The server refuses to run as root. */
  readonly #user = process.getuid?.() === 0 ? { uid: readId('-u'), gid: readId('-g') } : undefined;
  /** The data directories of the servers that run. */
  readonly #servers: string[] = [];

  /** A primary on a TCP port of {@link HOST}, and two standbys. Like Holdfast, it commits when two of the three have synced. */
  static async startReplicated(): Promise<Postgres> {
    const { gateway: port, nodes } = await freeClusterPorts();
    using stack = new DisposableStack();
    const postgres = stack.use(new Postgres(port, `-h ${HOST} -c synchronous_standby_names='ANY 1 (*)'`));
    for (const { tcp } of nodes.slice(0, 2)) postgres.#addStandby(tcp);
    const count = `SELECT COUNT(*) FROM pg_stat_replication WHERE sync_state = 'quorum'`;
    await until('the standbys follow', STANDBYS_READY_MS, () =>
      Promise.resolve(Number(postgres.execute(count)) === 2),
    );
    stack.move();
    return postgres;
  }

  /** Starts one server. @throws Error when it is not installed */
  constructor(port = DEFAULT_PORT, settings = '') {
    const initdb = findBinary(['initdb'], 'INITDB_BIN');
    if (initdb === undefined) throw new Error('no initdb on PATH, and no INITDB_BIN');
    this.port = port;
    this.#programs = dirname(realpathSync(initdb));
    if (this.#user !== undefined) chownSync(this.#directory, this.#user.uid, this.#user.gid);
    this.#run('initdb', ['--pgdata=data', '--username=postgres', '--auth=trust', '--no-sync', '--locale=C']);
    this.#start('data', port, settings);
  }

  /** The directory of its socket. */
  get host(): string {
    return this.#directory;
  }

  /** The first process of each server. */
  get pids(): number[] {
    return this.#servers.map((name) =>
      Number.parseInt(readFileSync(join(this.#directory, name, 'postmaster.pid'), 'utf8'), 10),
    );
  }

  /** Runs a script of `psql`. @returns what it has printed */
  execute(script: string): string {
    const options = ['--no-psqlrc', '--no-align', '--tuples-only', '--quiet', '--set=ON_ERROR_STOP=1'];
    return this.#run('psql', [...options, ...this.#connection], script);
  }

  /** The milliseconds until `psql` has all rows of a statement. @param before runs first on the same connection, to warm it up */
  measure(statement: string, before = statement): number {
    const printed = this.execute(`\\o /dev/null\n${before};\n\\timing on\n${statement};`);
    return Number(/Time: ([\d.]+) ms/.exec(printed)?.[1]);
  }

  [Symbol.dispose](): void {
    for (const name of this.#servers) this.#run('pg_ctl', ['stop', `--pgdata=${name}`, '--mode=immediate']);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  get #connection(): string[] {
    return [`--host=${this.#directory}`, `--port=${this.port}`, '--username=postgres'];
  }

  #addStandby(port: number): void {
    const name = `standby-${port}`;
    const options = ['--write-recovery-conf', '--checkpoint=fast', '--no-sync', '--no-manifest'];
    this.#run('pg_basebackup', [`--pgdata=${name}`, ...options, ...this.#connection]);
    this.#start(name, port, '');
  }

  #start(name: string, port: number, settings: string): void {
    const common = `-k ${this.#directory} -h '' -p ${port} -c max_parallel_workers=0 -c max_parallel_workers_per_gather=0`;
    const options = [`--pgdata=${name}`, `--log=${name}.log`, '--wait', '-o', `${common} ${settings}`];
    this.#run('pg_ctl', ['start', ...options]);
    this.#servers.push(name);
  }

  #run(program: string, args: readonly string[], input = ''): string {
    const options = { ...this.#user, cwd: this.#directory, env: { LC_ALL: 'C' }, maxBuffer: 2 ** 28 };
    return execFileSync(join(this.#programs, program), args, { ...options, input, encoding: 'utf8' });
  }
}

function readId(flag: string): number {
  return Number(execFileSync('id', [flag, 'nobody'], { encoding: 'utf8' }));
}
