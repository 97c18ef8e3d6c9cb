import type { ClusterStatus } from '@holdfast/client';
import type { Command } from 'commander';
import { openAdmin } from '../admin-connection.ts';
import { EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, findAdminUrl, openClient } from '../connection.ts';
import { formatSize } from '../format-size.ts';
import type { Output } from '../output.ts';

/** The progress of encryption at rest, in the report of a node that has it. */
interface EncryptionReport {
  readonly activeKey: string;
  readonly oldKeys: readonly string[];
  readonly oldKeyFiles: number;
  readonly plaintextFiles: number;
  readonly plaintextBytes: number;
  readonly error?: string;
}

/** The displayed fields of the admin app's `GET /v1/nodes`. */
interface AdminView {
  readonly nodes: readonly {
    readonly id: number;
    readonly state: string;
    readonly ready: boolean;
    readonly pid?: number;
    readonly address?: string;
    readonly report?: { readonly reason?: string; readonly encryption?: EncryptionReport };
  }[];
  readonly ranges: ClusterStatus['ranges'];
}

interface StatusOptions extends ConnectionOptions {
  readonly admin?: string;
}

/** `status`: the state of the cluster, from a gateway, the nodes, or the admin app. */
export function addStatusCommand(program: Command, output: Output): void {
  connectionOptions(program.command('status'))
    .description('show the nodes, and the leader of every range')
    .option('--admin <url>', 'read the state from the admin app, which also has processes (HOLDFAST_ADMIN)')
    .action(async (options: StatusOptions) => {
      const { json } = options;
      // An admin app that the command line does not name may belong to another cluster than the one that it names.
      const isNamed = (options.url ?? options.profile) !== undefined;
      const admin = isNamed ? options.admin : findAdminUrl(options, process.env);
      if (admin !== undefined) {
        await using app = await openAdmin({ ...options, admin });
        const view = (await app.json({ method: 'GET', path: '/v1/nodes' })) as AdminView;
        reportOutage(view, output);
        if (json === true) output.json(view);
        else output.line(`${processes(view)}\n\n${leaders(view)}`);
        return;
      }
      await using client = await openClient(options);
      const status = await client.cluster.status();
      reportOutage(status, output);
      if (json === true) output.json(status);
      else output.line(`${members(status)}\n\n${leaders(status)}`);
    });
}

type Leadership = Pick<ClusterStatus, 'lacksMajority' | 'ranges'>;

/** Undefined if all ranges accept writes. */
export function describeOutage({ lacksMajority, ranges }: Leadership): string | undefined {
  if (lacksMajority === true)
    return 'the cluster has no majority, so it refuses writes and strong reads: start the nodes that are down';
  const unled = ranges.filter(({ leader }) => leader === 0).map(({ id }) => id);
  return unled.length === 0
    ? undefined
    : `these ranges have no majority or no leader, so they refuse writes and strong reads: ${unled.join(', ')}`;
}

/** Says so before any other output, and makes the command fail. */
export function reportOutage(status: Leadership, output: Output): void {
  const outage = describeOutage(status);
  if (outage === undefined) return;
  output.note(outage);
  process.exitCode = EXIT.refused;
}

export function members({ members: all }: Pick<ClusterStatus, 'members'>): string {
  return columns(
    ['node', 'state', 'connected', 'address'],
    all.map(({ id, state, drained, connected, address }) => [
      id,
      drained === true ? 'drained' : state,
      connected ? 'yes' : 'no',
      address,
    ]),
  );
}

/** The processes, and why some are not ready. */
export function processes({ nodes }: Pick<AdminView, 'nodes'>): string {
  const reasons = nodes.flatMap(({ id, report }) =>
    report?.reason === undefined ? [] : [`node ${id} is not ready: ${report.reason}`],
  );
  const table = columns(
    ['node', 'state', 'ready', 'address', 'pid'],
    nodes.map(({ id, state, ready, address = '', pid = '' }) => [
      id,
      state,
      ready ? 'yes' : 'no',
      address,
      pid,
    ]),
  );
  return [table, ...reasons, ...encryption({ nodes })].join('\n');
}

/** A table of the progress of encryption at rest, unless no node has it. */
function encryption({ nodes }: Pick<AdminView, 'nodes'>): readonly string[] {
  if (nodes.every(({ report }) => report?.encryption === undefined)) return [];
  const rows = nodes.map(({ id, report }) => {
    if (report?.encryption === undefined) return [id, report === undefined ? 'unknown' : 'off', '', '', ''];
    const { activeKey, oldKeys, oldKeyFiles, plaintextFiles, plaintextBytes } = report.encryption;
    return [
      id,
      plaintextFiles + oldKeyFiles === 0 ? 'complete' : 'converting',
      activeKey,
      oldKeyFiles === 0 ? 'none' : `${oldKeys.join(', ')} (${oldKeyFiles} files)`,
      plaintextFiles === 0 ? 'none' : `${formatSize(plaintextBytes)} (${plaintextFiles} files)`,
    ];
  });
  const errors = nodes.flatMap(({ id, report }) =>
    report?.encryption?.error === undefined
      ? []
      : [`node ${id} cannot convert a file: ${report.encryption.error}`],
  );
  return ['', columns(['node', 'encryption', 'master key', 'old keys', 'plaintext'], rows), ...errors];
}

function leaders({ ranges }: Pick<ClusterStatus, 'ranges'>): string {
  return columns(
    ['range', 'leader'],
    ranges.map(({ id, leader }) => [id, leader === 0 ? 'none' : leader]),
  );
}
