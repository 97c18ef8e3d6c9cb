/** The settings of servers that a local cluster chooses itself, or with which its tools could not reach them. */
const FIXED =
  /^HOLDFAST_(ADDRESS|CLUSTER_ID|CONFIG|DATA_DIRECTORY|GATEWAYS|HTTP_HOST|HTTP_PORT|HTTPS_\w+|JOIN|LISTEN_HOST|LOG_FILE|MEMBERS|NODES|NODE_HTTP_PORT|NODE_ID|(CLIENT|NODE)_TOKEN|ROOT_KEY_FILE|SEEDS|TLS_\w+)(_FILE)?$/;

/** Divides the variables `HOLDFAST_…` of `npm start` into those that its servers get, and the names of those that they cannot have. */
export function selectSettings(environment: Readonly<Record<string, string | undefined>>): {
  readonly passed: Readonly<Record<string, string>>;
  readonly ignored: readonly string[];
} {
  const passed: Record<string, string> = {};
  const ignored: string[] = [];
  for (const [name, value = ''] of Object.entries(environment)) {
    if (!name.startsWith('HOLDFAST_') || value === '') continue;
    if (FIXED.test(name)) ignored.push(name);
    else passed[name] = value;
  }
  return { passed, ignored };
}
