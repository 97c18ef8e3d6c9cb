import { nearestName } from '@holdfast/io';

const PREFIX = 'HOLDFAST_';
/** Variables of all programs of Holdfast, without `HOLDFAST_`. A process ignores those of other programs. */
const KNOWN = `
  ADDRESS ADMIN ADMIN_PORT AUTH BACKLOG_WARNING_MS BACKUP_KEY BACKUP_LOG BACKUP_TO CLIENT_TOKEN CLI_CONFIG CLUSTER_ID COMPACTION_BYTES_PER_SECOND COMPRESSION CONFIG CORS_ORIGINS
  DATA_DIR DATA_DIRECTORY DISK_RESERVE_BYTES DISK_STALL_EXIT_MS DRAIN_MS ENV FINALIZE GATEWAYS GATEWAY_PORT HTTP_HOST HTTP_PORT IDLE_MS JOB_CONCURRENCY JOB_LEASE_MS INITIAL_SPLITS JOIN JWT_AUDIENCE
  JWT_CLOCK_TOLERANCE_SECONDS JWT_GROUPS_CLAIM JWT_GROUP_GRANTS JWT_ISSUER JWT_KEYS JWT_KEYS_MAX_AGE_MINUTES LEADERS LEAVE_MS LIMIT_BYTES_PER_SECOND LIMIT_REQUESTS_PER_SECOND
  LIMIT_WATCHERS LISTEN_HOST LOG_LEVEL MACHINE MEMBERS MEMORY NODES NODE_HTTP_PORT NODE_ID NODE_TOKEN POD_ADDRESSES POD_NAME PORT_BASE PROFILE QUERY_HISTORY QUEUE_URL
  REPLACE_AFTER_MS REPLICAS_URL RETENTION_MS ROOT_KEY ROOT_KEY_SHA256 SEEDS SOAK STORE_SETTINGS SUPERVISED
  METRICS_TOKEN OIDC_CLIENT_ID OIDC_CLIENT_SECRET OIDC_GROUPS_CLAIM OIDC_GROUP_GRANTS OIDC_ISSUER OIDC_REDIRECT_URL OIDC_SCOPES
  OIDC_SESSION_MINUTES OIDC_USERNAME_CLAIM WEBHOOK_ALLOW WEBHOOK_DELIVERY WRAPPING_KEY
  LOG_ARCHIVE LOG_ARCHIVE_BYTES_MAX LOG_FILE LOG_FILE_BYTES_MAX LOG_FILE_HOURS_MAX SLOW_REQUEST_MS
  AUTH_WITHOUT_MAJORITY BLOCK_CACHE ENCRYPTION_KEY ENCRYPTION_KEY_COMMAND
  ALLOW_INSECURE ALLOW_RESET CA CLIENT_CERT CLIENT_KEY HTTPS_CERT HTTPS_CLIENT_CA HTTPS_CLIENT_GRANTS HTTPS_KEY
  TLS_CA TLS_CERT TLS_KEY TOKEN URL ZONE
`
  .trim()
  .split(/\s+/)
  .map((name) => PREFIX + name);
const NAMES: ReadonlySet<string> = new Set(KNOWN.flatMap((name) => [name, `${name}_FILE`]));
/** `HOLDFAST_NODE_1_PORT` of `npm start`. */
const NUMBERED = /^HOLDFAST_NODE_\d+(_HTTP)?_PORT$/;
/** Settings of test suites, which the servers that they start inherit. */
const OF_TESTS = /^HOLDFAST_TEST_/;
/** Variables that Kubernetes adds for services with names that begin with `holdfast`. */
const OF_SERVICE = /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/;
const SERVICE_URL = /^(tcp|udp|sctp):\/\//;

/**
 * A message for each variable that begins with `HOLDFAST_` and belongs to no program, because a misspelled setting has
 * no effect.
 */
export function unknownVariables(
  environment: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  return Object.entries(environment)
    .filter(([name, value = '']) => name.startsWith(PREFIX) && !isKnown(name, value))
    .map(([name]) => {
      const meant = nearestName(name, NAMES);
      return `${name}: unknown variable${meant === undefined ? '' : `, did you mean ${meant}?`}`;
    });
}

function isKnown(name: string, value: string): boolean {
  if (NAMES.has(name) || [NUMBERED, OF_TESTS, OF_SERVICE].some((form) => form.test(name))) return true;
  return name.endsWith('_PORT') && SERVICE_URL.test(value);
}
