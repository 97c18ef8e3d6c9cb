import { execFileSync } from 'node:child_process';

const BRANCH = 'refs/heads/benchmark-history';
const FILE = 'history.jsonl';
const GIT_MS_MAX = 120_000;
/** Twenty years of nightly records. */
const FILE_BYTES_MAX = 64 * 2 ** 20;
const AUTHOR = ['-c', 'user.name=Benchmarks', '-c', 'user.email=benchmarks@holdfast.invalid'];

/** A file of JSON lines on a branch of `origin` that has nothing else. The working tree and its index stay as they are. */
export class HistoryBranch<Entry> {
  /** The oldest first. */
  readonly entries: readonly Entry[];
  readonly #tip: string | undefined;

  /** Fetches the branch into the repository of the working directory. Without the branch, the history is empty. */
  constructor() {
    if (git(['ls-remote', 'origin', BRANCH]) === '') {
      this.entries = [];
      return;
    }
    git(['fetch', '--quiet', 'origin', BRANCH]);
    this.#tip = git(['rev-parse', 'FETCH_HEAD']);
    const lines = git(['show', `${this.#tip}:${FILE}`]).split('\n');
    this.entries = lines.map((line) => JSON.parse(line) as Entry);
  }

  /**
   * Pushes a commit with the fetched entries and this one.
   *
   * @throws Error when the branch has changed since it was fetched
   */
  push(entry: Entry, message: string): void {
    const text = [...this.entries, entry].map((one) => `${JSON.stringify(one)}\n`).join('');
    const blob = git(['hash-object', '-w', '--stdin'], text);
    const tree = git(['mktree'], `100644 blob ${blob}\t${FILE}\n`);
    const parent = this.#tip === undefined ? [] : ['-p', this.#tip];
    const commit = git([...AUTHOR, 'commit-tree', tree, ...parent], message);
    git(['push', '--quiet', 'origin', `${commit}:${BRANCH}`]);
  }
}

function git(args: readonly string[], input = ''): string {
  const limits = { timeout: GIT_MS_MAX, maxBuffer: FILE_BYTES_MAX };
  return execFileSync('git', args, { input, encoding: 'utf8', ...limits }).trim();
}
