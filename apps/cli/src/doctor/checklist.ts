import { expiresSoon, type NodeView } from '@holdfast/service';
import type { Finding } from './findings.ts';

const DAY_MS = 86_400_000;
/** The least number of nodes that tolerates a failure. */
const NODES_MIN = 3;
/** Least remaining validity of a node's certificate that passes the production checklist, in days. A fifth of its lifetime passes too. */
const CERTIFICATE_DAYS_MIN = 30;
/** Greatest age of the newest backup that passes the production checklist, in days. */
const BACKUP_DAYS_MAX = 2;
/** Greatest age of the last restore drill that passes the production checklist, in days. */
const DRILL_DAYS_MAX = 35;

/** The gateway or the admin app. */
export interface ServerFacts {
  readonly url: string;
  /** Whether it serves these without a token. */
  readonly isApiOpen: boolean;
  readonly areMetricsOpen: boolean;
}

export interface GatewayFacts {
  readonly url: string;
  readonly production: boolean;
  readonly allows_reset: boolean;
}

export interface ApiKeyFacts {
  readonly id: string;
  readonly state: string;
  readonly expires_at?: string;
  readonly grants: readonly { readonly role: string; readonly keyspace: string }[];
}

export interface ScheduleFacts {
  readonly name: string;
  readonly kind: string;
  readonly next_at: string;
  /** Why it starts no jobs, or why those cannot run. */
  readonly failure?: string;
}

export interface BackupFacts {
  /** The newest first. */
  readonly backups: readonly {
    readonly created_at: string;
    readonly encrypted: boolean;
    readonly identity: string;
  }[];
  /** Of this cluster. The place can also have the backups of others. */
  readonly identity?: string;
  /** The objects for which other backups in the place cannot be restored. */
  readonly damaged?: readonly string[];
  readonly missing_keys?: readonly string[];
  readonly last_proven?: { readonly proven_at: string };
}

/** What the checklist needs to know. Each function rejects when the cluster does not tell. */
export interface ClusterFacts {
  readonly nowMs: number;
  servers(): Promise<readonly ServerFacts[]>;
  gateways(): Promise<readonly GatewayFacts[]>;
  nodes(): Promise<readonly NodeView[]>;
  apiKeys(): Promise<readonly ApiKeyFacts[]>;
  schedules(): Promise<readonly ScheduleFacts[]>;
  /** The jobs `backup-drill`, the newest first. */
  drills(): Promise<readonly { readonly state: string; readonly error?: { readonly code: string } }[]>;
  backups(): Promise<BackupFacts>;
  /** What is wrong with the hash chain of the audit log. */
  auditProblems(): Promise<readonly string[]>;
}

type Report = NonNullable<NodeView['report']>;
/** Returns what is wrong, or false for each thing that is right. */
type Check = (facts: ClusterFacts) => Promise<readonly (string | false)[]>;

/** The items of `docs/operations/checklist.md`, by their names there. */
export const CHECKLIST: Readonly<Record<string, Check>> = {
  https: async (facts) =>
    (await facts.servers()).map(({ url }) => !url.startsWith('https:') && `${url} does not use HTTPS`),
  authentication: async (facts) =>
    (await facts.servers()).map(
      ({ url, isApiOpen }) => isApiOpen && `${url} serves requests without a token`,
    ),
  'production mode': async (facts) => [
    ...(await eachNode(({ security }) => !security.isProduction && 'runs without HOLDFAST_ENV=production')(
      facts,
    )),
    ...(await facts.gateways()).flatMap(({ url, production, allows_reset: allowsReset }) => [
      !production && `${url} runs without HOLDFAST_ENV=production`,
      allowsReset && `${url} lets administrators discard all data, because of HOLDFAST_ALLOW_RESET`,
    ]),
  ],
  'mutual TLS': eachNode(({ security }, nowMs) => {
    if (security.certificateExpiresAtMs === undefined) return 'accepts connections without TLS';
    if (security.certificateExpiresAtMs <= nowMs) return 'has a certificate that has expired';
    const { certificateValidFromMs: validFromMs = 0, certificateExpiresAtMs: expiresAtMs } = security;
    const isEnding = expiresSoon({ validFromMs, expiresAtMs }, nowMs, CERTIFICATE_DAYS_MIN * DAY_MS);
    return isEnding && `has a certificate that expires within ${CERTIFICATE_DAYS_MIN} days`;
  }),
  'node tokens': eachNode(
    ({ security }) => !security.hasClientToken && 'has no HOLDFAST_CLIENT_TOKEN of its own',
  ),
  'metrics token': async (facts) => [
    ...(await facts.servers()).map(({ url, areMetricsOpen }) => areMetricsOpen && `${url}/metrics is public`),
    ...(await eachNode(({ security }) => !security.hasMetricsToken && 'has public metrics')(facts)),
  ],
  'encryption at rest': eachNode(({ encryption }) => {
    if (encryption === undefined) return 'does not encrypt its data';
    if (encryption.plaintextFiles > 0)
      return `has ${encryption.plaintextFiles} files that are not encrypted yet`;
    return encryption.oldKeyFiles > 0 && 'still needs an old master key';
  }),
  replication: async (facts) => {
    const nodes = await facts.nodes();
    return [
      nodes.length < NODES_MIN && `the cluster has fewer than ${NODES_MIN} nodes`,
      ...nodes.map(({ id, ready }) => !ready && `node ${id} is not ready`),
      ...describeStoppedReplicas(nodes),
    ];
  },
  'administrator keys': async (facts) =>
    (await facts.apiKeys()).map(({ id, state, expires_at: expiry, grants }) => {
      const isAdministrator = grants.some(({ role, keyspace }) => role === 'admin' && keyspace === '*');
      return (
        isAdministrator && state === 'active' && expiry === undefined && `the API key ${id} never expires`
      );
    }),
  backups: async (facts) => {
    const isScheduled = (await facts.schedules()).some(
      ({ kind, failure, next_at: next }) =>
        kind === 'backup' &&
        failure === undefined &&
        Date.parse(next) - facts.nowMs <= BACKUP_DAYS_MAX * DAY_MS,
    );
    const { backups, identity, damaged = [], missing_keys: missingKeys = [] } = await facts.backups();
    const newest = backups.find((backup) => backup.identity === identity);
    return [
      !isScheduled && `no backup is scheduled for the next ${BACKUP_DAYS_MAX} days`,
      !isWithin(newest?.created_at, BACKUP_DAYS_MAX, facts) &&
        `there is no backup of the last ${BACKUP_DAYS_MAX} days`,
      newest?.encrypted === false && 'the newest backup is not encrypted',
      ...damaged.map((problem) => `a backup is damaged (${problem})`),
      ...missingKeys.map((id) => `the admin app lacks the key ${id}, which backups or the log need`),
    ];
  },
  'restore drill': async (facts) => {
    const isRecent = isWithin((await facts.backups()).last_proven?.proven_at, DRILL_DAYS_MAX, facts);
    const last = (await facts.drills()).find(({ state, error }) => state === 'done' || error !== undefined);
    return [
      !isRecent && `no backup has been tested in the last ${DRILL_DAYS_MAX} days`,
      last !== undefined && last.state !== 'done' && `the last drill has failed with ${last.error?.code}`,
    ];
  },
  'audit log': (facts) => facts.auditProblems(),
};

/** A sentence for each replica that an exception has stopped. */
function describeStoppedReplicas(nodes: readonly NodeView[]): readonly string[] {
  return nodes.flatMap(({ id: node, report }) =>
    (report?.ranges ?? []).flatMap(({ id, stopped }) =>
      stopped === undefined
        ? []
        : `range ${id} has stopped at entry ${stopped.index} on node ${node} (${stopped.reason})`,
    ),
  );
}

/** Checks every item. One that cannot be checked fails. */
export async function* checkProduction(facts: ClusterFacts): AsyncGenerator<Finding> {
  for (const [name, check] of Object.entries(CHECKLIST)) {
    const results = await check(facts).catch((error: unknown) => [
      `cannot be checked: ${error instanceof Error ? error.message : String(error)}`,
    ]);
    const problems = results.filter((result) => result !== false);
    yield {
      ok: problems.length === 0,
      text: problems.length === 0 ? name : `${name}: ${problems.join('; ')}`,
    };
  }
}

function eachNode(findProblem: (report: Report, nowMs: number) => string | false): Check {
  return async (facts) =>
    (await facts.nodes()).map(({ id, report }) => {
      const problem = report === undefined ? 'does not respond' : findProblem(report, facts.nowMs);
      return problem !== false && `node ${id} ${problem}`;
    });
}

function isWithin(time: string | undefined, days: number, { nowMs }: ClusterFacts): boolean {
  return time !== undefined && nowMs - Date.parse(time) <= days * DAY_MS;
}
