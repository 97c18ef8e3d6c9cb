import type { ClusterStatus } from '@holdfast/client';
import type { Command } from 'commander';
import { openAdmin } from '../admin-connection.ts';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, openClient } from '../connection.ts';
import type { Output } from '../output.ts';

/** The displayed fields of the admin app's `GET /v1/nodes`. */
interface AdminView {
  readonly nodes: readonly {
    readonly id: number;
    readonly state: string;
    readonly ready: boolean;
    readonly pid?: number;
    readonly address?: string;
    readonly report?: { readonly reason?: string };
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
    .option(
      '--admin <url>',
      'read the state from the admin app, which also has processes (HOLDFAST_ADMIN)',
      process.env['HOLDFAST_ADMIN'],
    )
    .action(async (options: StatusOptions) => {
      const { admin, json } = options;
      if (admin !== undefined) {
        await using app = await openAdmin({ ...options, admin });
        const view = (await app.json({ method: 'GET', path: '/v1/nodes' })) as AdminView;
        if (json === true) output.json(view);
        else output.line(`${processes(view)}\n\n${leaders(view)}`);
        return;
      }
      await using client = await openClient(options);
      const status = await client.cluster.status();
      if (json === true) output.json(status);
      else output.line(`${members(status)}\n\n${leaders(status)}`);
    });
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
  return [table, ...reasons].join('\n');
}

function leaders({ ranges }: Pick<ClusterStatus, 'ranges'>): string {
  return columns(
    ['range', 'leader'],
    ranges.map(({ id, leader }) => [id, leader === 0 ? 'none' : leader]),
  );
}
