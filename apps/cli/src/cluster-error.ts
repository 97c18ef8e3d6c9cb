/** The cluster rejected the request, or did not respond. */
export class ClusterError extends Error {
  override readonly name = 'ClusterError';
  readonly code: string;
  /** Status of the HTTP response, or that of the error code; 0 without a response. */
  readonly status: number;
  readonly retryable: boolean;
  readonly outcome: string;
  /** All fields of the error, for `--json`. */
  readonly problem: Readonly<Record<string, unknown>>;

  constructor(problem: Readonly<Record<string, unknown>>) {
    const status = Number(problem['status'] ?? 0);
    const code = toText(problem['code']) ?? `HTTP ${status}`;
    const outcome = toText(problem['outcome']) ?? 'unknown';
    const what = toText(problem['detail']) ?? toText(problem['title']) ?? 'no answer that is understood';
    super(`${code}: ${what}${describeHolder(problem['conflict'])} (outcome: ${outcome})`);
    this.code = code;
    this.status = status;
    this.outcome = outcome;
    this.retryable = problem['retryable'] === true;
    this.problem = problem;
  }
}

/** The error of a command that has made its change, and cannot print the result. */
export function toAppliedError(detail: string): ClusterError {
  return new ClusterError({
    status: 400,
    code: 'HF_BAD_REQUEST',
    detail,
    retryable: false,
    outcome: 'applied',
  });
}

/** What the `conflict` of a problem adds to its message. */
export function describeHolder(conflict: unknown): string {
  const key = toText((conflict as { readonly key?: unknown } | null | undefined)?.key);
  return key === undefined ? '' : `; the row ${JSON.stringify(key)} has the value`;
}

function toText(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/** Exit codes of all commands, as documented in `docs/reference/cli.md`. */
export const EXIT = {
  done: 0,
  /** The cluster has rejected the request, and would do so again. */
  refused: 1,
  /** The command line, the configuration or the input is wrong. */
  usage: 2,
  /** The key, keyspace or resource does not exist. */
  notFound: 3,
  /** The token is invalid, or does not grant this. */
  access: 4,
  /** The outcome is unknown: the operation may have been applied, or may still be. */
  unknown: 5,
  /** No response. */
  unreachable: 69,
  /** Not applied; a later attempt may succeed. */
  tryAgain: 75,
} as const;

export function toExitCode(error: unknown): number {
  if (!(error instanceof ClusterError)) return EXIT.usage;
  const { status, outcome, retryable } = error;
  if (status === 0) return EXIT.unreachable;
  // A retry can be rejected although an earlier attempt was applied.
  if (error.problem['outcome'] === 'unknown') return EXIT.unknown;
  if (status === 401 || status === 403) return EXIT.access;
  if (status === 404) return EXIT.notFound;
  if (outcome === 'unknown') return EXIT.unknown;
  return retryable ? EXIT.tryAgain : EXIT.refused;
}
