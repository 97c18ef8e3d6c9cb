import { ClusterError } from './cluster-error.ts';

const HINTS: Readonly<Record<string, string>> = {
  HF_UNAUTHENTICATED: 'The token is read from --token-file, HOLDFAST_TOKEN or a profile.',
  HF_KEYSPACE_NOT_FOUND:
    '"holdfast keyspace list" prints the keyspaces of this token, "holdfast keyspace create" makes one.',
};

/** What OpenSSL says of a certificate whose authority it does not know. */
const UNTRUSTED = /unable to verify the first certificate|unable to get local issuer|self-signed certificate/;

/** A suggestion for users of the command line. Not part of JSON output. */
export function findHint(error: unknown): string | undefined {
  if (!(error instanceof ClusterError)) return undefined;
  if (UNTRUSTED.test(error.message))
    return 'A private authority is read from --ca, HOLDFAST_CA_FILE or a profile.';
  if (error.status === 0 && error.message.includes('the admin app'))
    return 'Start it, or give its address in --admin or HOLDFAST_ADMIN. "backup restore" and "backup history" work without it if you name the place of the backups.';
  return HINTS[error.code];
}
