import { findFaults } from '@holdfast/service';
import { type Command, Option } from 'commander';
import { type AdminOptions, adminOptions } from '../admin-connection.ts';
import { ClusterError } from '../cluster-error.ts';
import { resolveHttpTarget } from '../connection.ts';
import { checkProduction, describeStoppedReplicas } from '../doctor/checklist.ts';
import { readClusterFacts } from '../doctor/cluster-facts.ts';
import { type Finding, findings, toFinding } from '../doctor/findings.ts';
import { HttpConnection } from '../http-connection.ts';
import type { Output } from '../output.ts';
import { duration } from '../usage-error.ts';

interface DoctorOptions extends AdminOptions {
  /** Duration of the watch, in milliseconds. */
  readonly hold: number;
  readonly production?: boolean;
}

/** `doctor`: names faults of the cluster and changes by proxies between this machine and a gateway, or checks the production checklist. */
export function addDoctorCommand(program: Command, output: Output): void {
  adminOptions(program.command('doctor'))
    .description(
      'find faulty nodes, disks, links and clocks, stopped ranges, and what proxies in front of a gateway change; writes and removes keys below holdfast-doctor/',
    )
    .argument('[url]', 'the address that applications use')
    .option('--hold <time>', 'hold a watch open for this long, to find time limits', duration, 0)
    .addOption(
      new Option(
        '--production',
        'instead: check the production checklist (administrators); writes no keys',
      ).conflicts('hold'),
    )
    .action(async (url: string | undefined, options: DoctorOptions) => {
      const target = resolveHttpTarget(url === undefined ? options : { ...options, url });
      const admin = resolveHttpTarget({ ...options, url: options.admin });
      if (options.production === true) {
        await report(
          checkProduction(readClusterFacts(target, admin)),
          'operations/checklist',
          options,
          output,
        );
        return;
      }
      // The token for another address may be that of another cluster.
      if (url === undefined) {
        // Only operators can ask the admin app. The requests below could fail in a stopped range without an explanation.
        const nodes = await readClusterFacts(target, admin)
          .nodes()
          .catch(() => []);
        const stopped = describeStoppedReplicas(nodes).map((text) => ({ ok: false, text }));
        if (stopped.length > 0) await report(stopped, 'operations/runbooks/replica-stopped', options, output);
        const faults = findFaults(nodes).map(toFinding);
        if (faults.length > 0) await report(faults, 'operations/runbooks/README', options, output);
      }
      await using gateway = new HttpConnection(target);
      await report(findings(gateway, options.hold), 'guide/proxies', options, output);
    });
}

/** @param page of the documentation, which explains the checks @throws ClusterError when a check has failed */
async function report(
  checks: AsyncIterable<Finding> | Iterable<Finding>,
  page: string,
  { json }: DoctorOptions,
  output: Output,
): Promise<void> {
  const all: Finding[] = [];
  for await (const finding of checks) {
    all.push(finding);
    if (json !== true) output.line(`${finding.ok ? 'ok  ' : 'BAD '}  ${finding.text}`);
  }
  if (json === true) output.json(all);
  const bad = all.filter(({ ok }) => !ok).length;
  if (bad === 0) return;
  const detail = `${bad} of ${all.length} checks failed; see docs/${page}.md`;
  throw new ClusterError({ status: 502, code: 'doctor', detail, outcome: 'not_applied' });
}
