import { ClusterError } from './cluster-error.ts';

const HINTS: Readonly<Record<string, string>> = {
  HF_UNAUTHENTICATED: 'The token is read from --token-file, HOLDFAST_TOKEN or a profile.',
  HF_KEYSPACE_NOT_FOUND:
    '"holdfast keyspace list" prints the keyspaces of this token, "holdfast keyspace create" makes one.',
};

/** A suggestion for users of the command line. Not part of JSON output. */
export function findHint(error: unknown): string | undefined {
  return error instanceof ClusterError ? HINTS[error.code] : undefined;
}
