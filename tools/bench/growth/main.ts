/**
 * `npm run bench -- growth [tenants] [ranges] [watches] [nodes] [data] [--sizes 100,10000] [--gigabytes 6] [--commit <commit>]`: the
 * processor time of operations on real processes, at several sizes in one run. Each axis has a cluster of its own. `data` runs only
 * when it is named, and needs disk space for eight times its size. `--commit` measures that commit instead of the checkout.
 */
import { parseArgs } from 'node:util';
import { ROOT } from '../../root.ts';
import { environment } from '../harness/environment.ts';
import { buildOther } from '../harness/other-build.ts';
import { type Curve, growNodes, growRanges, growTenants, growWatches } from './axes.ts';
import { GrowingCluster } from './growing-cluster.ts';
import { growData } from './large-data.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    sizes: { type: 'string' },
    gigabytes: { type: 'string', default: '6' },
    commit: { type: 'string' },
  },
});
const sizes = values.sizes?.split(',').map(Number);
const AXES: Readonly<Record<string, (cluster: GrowingCluster) => Promise<Curve>>> = {
  tenants: (cluster) => growTenants(cluster, sizes ?? [100, 1000, 10_000]),
  ranges: (cluster) => growRanges(cluster, sizes ?? [20, 200, 2000], values.commit === undefined),
  watches: (cluster) => growWatches(cluster, sizes ?? [50, 500, 5000]),
  nodes: growNodes,
  data: (cluster) => growData(cluster, Number(values.gigabytes)),
};

// Ends the processes of the cluster.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const root = values.commit === undefined ? ROOT : buildOther(values.commit).root;
console.log(`Ran on: ${JSON.stringify(environment())}`);
for (const name of positionals.length > 0 ? positionals : ['tenants', 'ranges', 'watches', 'nodes']) {
  if (!Object.hasOwn(AXES, name)) throw new Error(`the axes are ${Object.keys(AXES).join(', ')}`);
  await using cluster = await GrowingCluster.start(root);
  const curve = await AXES[name](cluster);
  const round = (_: string, value: unknown): unknown =>
    typeof value === 'number' ? Number(value.toPrecision(3)) : value;
  console.log(name);
  console.table(JSON.parse(JSON.stringify(curve, round)));
}
