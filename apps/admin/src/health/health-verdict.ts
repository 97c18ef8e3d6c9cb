import { expiresSoon, type Fault, type NodeReport } from '@holdfast/service';
import type { GatewayFigures, NodeFigures, RangeRow } from '../console/messages.ts';
import { type Backlog, backlogFindings, have } from './backlog-findings.ts';
import { type BackupState, findBackupProblems } from './backup-findings.ts';
import { CERTIFICATE_MS_MIN } from './process-conditions.ts';
import { aboutProcess } from './process-monitor.ts';
import type { Finding, Verdict } from './verdict.ts';

/** From this duration on, slow syncs of the log are reported, in milliseconds. */
const SLOW_SYNC_MS = 500;
/** The share of time in which writes can wait for compaction before it is reported. */
const STALLED_MAX = 0.2;
/** The share of a disk that should be free. */
const FREE_MIN = 0.1;
/** The number of missing committed entries from which on a replica counts as behind. */
const BEHIND_MAX = 5000;

export interface ClusterPicture {
  readonly atMs: number;
  /** Of the nodes that respond. */
  readonly reports: readonly NodeReport[];
  /** Undefined until it has been read. */
  readonly backups: BackupState | undefined;
  readonly nodes: readonly NodeFigures[];
  readonly ranges: readonly RangeRow[];
  readonly gateways: readonly GatewayFigures[];
  readonly faults: readonly (Fault & Pick<Finding, 'process'>)[];
  /** What has lasted for a while in the metrics of the processes. */
  readonly lasting: readonly Finding[];
  readonly backlog: Backlog;
  /** Requests of the last minute with an unknown outcome. */
  readonly unknownOutcomes: number;
}

/** The health of the cluster, with suggested actions. The console, `holdfast doctor` and the metrics all show this result. */
export function judgeHealth(seen: ClusterPicture): Verdict {
  // The list of members has them for a while, but they count for no majority, and must not be started.
  const lost = seen.nodes.filter(({ id }) => seen.reports.some(({ lostNodes }) => lostNodes?.includes(id)));
  const picture = { ...seen, nodes: seen.nodes.filter((node) => !lost.includes(node)) };
  const { nodes, ranges, faults } = picture;
  const hasLeaders = ranges.every(([, leader]) => leader !== 0);
  const present = [
    ...membersFindings(picture),
    ...lostFindings(lost),
    ...recoveringFindings(picture.reports),
    ...(picture.reports.some((report) => report.areCredentialsSuspended) ? [SUSPENDED_CREDENTIALS] : []),
    ...leaderFindings(ranges),
    ...picture.reports.flatMap((report) => [...reportFindings(report, picture.atMs)]),
    ...faultFindings(faults),
    ...nodes.flatMap((node) => nodeFindings(node, hasLeaders, faults)),
    ...gatewayFindings(picture),
    ...(picture.backups === undefined ? [] : findBackupProblems(picture.backups, picture.atMs)),
    ...backlogFindings(picture.backlog),
    ...versionFindings(nodes),
  ];
  // A disk that is slow now has often been slow for minutes too.
  const findings = picture.lasting
    .reduce(
      (all, one) =>
        all.some(({ kind, process }) => kind === one.kind && process === one.process) ? all : [...all, one],
      present,
    )
    .toSorted((a, b) => RANK[a.level] - RANK[b.level]);
  const worst = findings[0]?.level ?? 'note';
  const health = worst === 'critical' ? 'failing' : worst === 'warning' ? 'degraded' : 'healthy';
  return { health, summary: summarize(health, picture, findings), findings };
}

const RANK = { critical: 0, warning: 1, note: 2 } as const;

function summarize(
  health: Verdict['health'],
  { nodes, ranges, backlog, backups }: ClusterPicture,
  findings: readonly Finding[],
): string {
  const urgent = findings.filter(({ level }) => level !== 'note').length;
  const things = urgent === 1 ? 'one thing needs' : `${urgent} things need`;
  if (health === 'failing') return `Some requests fail: ${things} attention`;
  if (health === 'degraded') return `Requests succeed, and ${things} attention`;
  if (ranges.length === 0) return 'Waiting for the first report of the nodes';
  // In a large cluster, each range has copies on a few nodes only.
  const copies = Math.min(nodes.length, ...ranges.map(([, , replicas]) => replicas));
  const spare = Math.max(0, Math.ceil(copies / 2) - 1);
  const all = nodes.length === 1 ? 'The node serves' : `All ${nodes.length} nodes serve`;
  const tolerance = spare === 0 ? '' : `; ${spare} may fail without an interruption`;
  const missed = [!backlog.isComplete && 'Some queues', backups === undefined && 'Backups'].filter(Boolean);
  const unchecked = missed.map((what) => `. ${what} have not been checked`).join('');
  return `${all}, and every range has a leader${tolerance}${unchecked}`;
}

function membersFindings({ nodes, ranges }: ClusterPicture): readonly Finding[] {
  const down = nodes.filter(({ state }) => state === 'down');
  const left = nodes.length - down.length;
  const majority = Math.floor(nodes.length / 2) + 1;
  if (left < majority && down.length > 0) {
    return [
      {
        kind: 'no-majority',
        level: 'critical',
        title: `${named(down)} ${down.length === 1 ? 'does' : 'do'} not respond: no majority`,
        effect: `${left} of ${nodes.length} nodes are left, and ${majority} are needed: writes and strong reads fail. Eventual reads work.`,
        advice: `Start ${majority - left === 1 ? 'one' : majority - left} of them again.`,
        command: startCommand(down[0]),
      },
    ];
  }
  // With more nodes than replicas, a range can have a replica on each of the nodes that are down.
  const copies = Math.min(nodes.length, ...ranges.map(([, , responding]) => responding + down.length));
  const spare = Math.max(0, Math.ceil(copies / 2) - 1 - down.length);
  return down.map((node) => ({
    kind: 'unreachable',
    level: 'warning',
    ...aboutNode(node.id),
    title: `Node ${node.id} does not respond`,
    effect: `The other nodes serve its ranges. ${spare === 0 ? 'If one more fails, writes stop.' : `${spare} more may fail.`}`,
    advice: 'Start its process again. If its disk is lost, replace the node.',
    command: startCommand(node),
  }));
}

function lostFindings(lost: readonly NodeFigures[]): readonly Finding[] {
  if (lost.length === 0) return [];
  return [
    {
      kind: 'node-removed',
      level: 'warning',
      title: `${named(lost)} ${lost.length === 1 ? 'was' : 'were'} given up in a recovery`,
      effect:
        'The cluster removes lost nodes within a minute, unless a leaderless keyspace has no complete replica.',
      advice: 'Never start a lost node again. Add new nodes instead.',
    },
  ];
}

const SUSPENDED_CREDENTIALS: Finding = {
  kind: 'credentials-suspended',
  level: 'critical',
  title: 'API keys are suspended since a recovery',
  effect: 'Requests with API keys, temporary tokens, sessions and DynamoDB credentials fail.',
  advice:
    'Repeat the revocations and rotations that the recovery has lost, and then run holdfast api-key resume.',
};

function recoveringFindings(reports: readonly NodeReport[]): readonly Finding[] {
  const count = Math.max(0, ...reports.map(({ recoveringKeyspaces = 0 }) => recoveringKeyspaces));
  if (count === 0) return [];
  return [
    {
      kind: 'keyspace-recovering',
      level: 'critical',
      title: `${have(count, 'keyspace')} accepted only deletions since a recovery`,
      effect: 'Other writes fail until the unique indexes and the schema hold again.',
      advice:
        'A gateway repairs them within a minute. If this lasts, holdfast index list names the rows that conflict.',
    },
  ];
}

/** Unreachable nodes are left to {@link membersFindings}, which knows what their loss means for the ranges. */
function faultFindings(faults: ClusterPicture['faults']): readonly Finding[] {
  return faults
    .filter(({ kind }) => kind !== 'unreachable')
    .map(({ kind, node, process, title, effect, advice }) => ({
      kind,
      ...(process !== undefined && { process }),
      ...(node !== undefined && aboutNode(node)),
      level: kind === 'disk-full' ? 'critical' : 'warning',
      title,
      effect,
      advice,
    }));
}

function aboutNode(node: number): Pick<Finding, 'process' | 'subjects'> {
  return aboutProcess({ name: `node ${node}`, node });
}

function* reportFindings({ id: node, ranges, security }: NodeReport, nowMs: number): Iterable<Finding> {
  for (const { id, stopped } of ranges) {
    if (stopped === undefined) continue;
    yield {
      kind: 'replica-stopped',
      level: 'critical',
      title: `Range ${id} has stopped at entry ${stopped.index} on node ${node} (${stopped.reason})`,
      effect: 'This replica applies no further entries.',
      advice: 'See docs/operations/runbooks/replica-stopped.md.',
      ...aboutNode(node),
    };
  }
  const { certificateValidFromMs: validFromMs = 0, certificateExpiresAtMs: expiresAtMs } = security;
  if (expiresAtMs === undefined || !expiresSoon({ validFromMs, expiresAtMs }, nowMs, CERTIFICATE_MS_MIN))
    return;
  yield {
    kind: 'certificate',
    level: 'warning',
    title: `The certificate of node ${node} is valid only until ${new Date(expiresAtMs).toISOString()}`,
    effect: 'After that, other processes refuse to connect to it.',
    advice: 'Renew it: see docs/operations/runbooks/certificate-expires.md.',
    ...aboutNode(node),
  };
}

function startCommand(node: NodeFigures | undefined): string {
  return `npm run cluster -- start ${node?.id}`;
}

function leaderFindings(ranges: readonly RangeRow[]): readonly Finding[] {
  const leaderless = ranges.filter(([, leader]) => leader === 0).length;
  if (leaderless === 0) return [];
  return [
    {
      kind: 'no-leader',
      level: 'critical',
      title: `${leaderless} of ${ranges.length} ranges ${leaderless === 1 ? 'has' : 'have'} no leader`,
      effect: 'Writes and strong reads of their keys wait for an election.',
      advice:
        'An election takes less than a second. When this lasts, a majority of the nodes cannot reach each other.',
    },
  ];
}

/** @param hasLeaders every range has a leader; otherwise no node is ready, for a reason that is reported already */
function nodeFindings(node: NodeFigures, hasLeaders: boolean, faults: readonly Fault[]): readonly Finding[] {
  const { id, state, activity, isClockAgreed, entriesBehind, reason } = node;
  const has = (kind: Fault['kind']): boolean =>
    faults.some((fault) => fault.node === id && fault.kind === kind);
  const findings: Finding[] = [];
  const warn = (kind: string, title: string, effect: string, advice: string): void =>
    void findings.push({ kind, level: 'warning', title, effect, advice, ...aboutNode(id) });
  if (state === 'failed') {
    warn(
      'node-failed',
      `Node ${id} has failed`,
      'It serves nothing more.',
      'Its log has the cause. Repair it, and start the process again.',
    );
  } else if (state === 'expelled') {
    warn(
      'node-removed',
      `Node ${id} was removed from the cluster, and still runs`,
      'The other nodes reject it.',
      'Stop its process. Its id is never used again.',
    );
  } else if (
    state === 'serving' &&
    reason !== undefined &&
    hasLeaders &&
    isClockAgreed &&
    !has('disk-stalled')
  ) {
    warn(
      'node-not-ready',
      `Node ${id} is not ready`,
      'Until it is, it does not count as a spare.',
      `${sentence(reason)}.`,
    );
  }
  if (entriesBehind > BEHIND_MAX) {
    findings.push({
      kind: 'node-behind',
      level: 'note',
      title: `Node ${id} catches up`,
      effect: `It has ${entriesBehind.toLocaleString('en')} log entries to apply. Until then, it does not count as a spare.`,
    });
  }
  if (activity === undefined) return findings;
  const { disk, syncMsP99 = 0, stalled } = activity;
  if (!has('disk-full') && disk !== undefined && disk.freeBytes < FREE_MIN * disk.totalBytes) {
    const percent = Math.floor((disk.freeBytes / disk.totalBytes) * 100);
    warn(
      'disk-fills-up',
      `The disk of node ${id} has ${percent} % left`,
      'Writes are refused when it is full.',
      'Free space, or move the data to a larger disk.',
    );
  }
  if (syncMsP99 > SLOW_SYNC_MS && !has('slow')) {
    warn(
      'log-sync-slow',
      `The disk of node ${id} is slow`,
      `Its log takes ${Math.round(syncMsP99)} ms to become durable. Ranges move to faster nodes.`,
      'Look for other processes that use the disk.',
    );
  }
  if (stalled > STALLED_MAX) {
    warn(
      'writes-stall',
      `Writes wait for compaction on node ${id}`,
      `In the last second, for ${Math.round(stalled * 100)} % of the time.`,
      'Write more slowly, or raise HOLDFAST_COMPACTION_BYTES_PER_SECOND where it is set.',
    );
  }
  return findings;
}

function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

function gatewayFindings({ gateways, unknownOutcomes }: ClusterPicture): readonly Finding[] {
  const findings: Finding[] = gateways
    .filter(({ isUp }) => !isUp)
    .map(({ url }) => ({
      kind: 'gateway-down',
      level: gateways.some(({ isUp }) => isUp) ? 'warning' : 'critical',
      title: `The gateway ${url} does not respond`,
      effect: 'Requests over HTTP have to go to another gateway.',
      // `holdfast run` would also start the node beside it.
      advice: 'Start it again, unless a recovery has given up its machine.',
    }));
  if (unknownOutcomes > 0) {
    findings.push({
      kind: 'unknown-outcomes',
      level: 'note',
      title: `${unknownOutcomes} ${unknownOutcomes === 1 ? 'request' : 'requests'} ended with an unknown outcome in the last minute`,
      effect: 'They may have been applied. Clients with an idempotency key can repeat them safely.',
    });
  }
  return findings;
}

function versionFindings(nodes: readonly NodeFigures[]): readonly Finding[] {
  const versions = new Set(nodes.flatMap(({ version }) => version ?? []));
  if (versions.size < 2) return [];
  return [
    {
      kind: 'mixed-versions',
      level: 'note',
      title: `Nodes run different versions: ${[...versions].toSorted().join(', ')}`,
      effect: 'This is normal while they are replaced one by one. New features wait for the last one.',
    },
  ];
}

function named(nodes: readonly NodeFigures[]): string {
  const ids = nodes.map(({ id }) => id);
  if (ids.length === 1) return `Node ${ids[0]}`;
  return `Nodes ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`;
}
