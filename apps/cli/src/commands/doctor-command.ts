import { asError } from '@holdfast/io';
import { type Command, Option } from 'commander';
import { type AdminOptions, adminOptions, resolveAdminTarget } from '../admin-connection.ts';
import { ClusterError } from '../cluster-error.ts';
import { findAdminUrl, resolveHttpTarget, type Target } from '../connection.ts';
import { checkProduction } from '../doctor/checklist.ts';
import { readClusterFacts } from '../doctor/cluster-facts.ts';
import { type Finding, findings } from '../doctor/findings.ts';
import { listHealthChecks } from '../doctor/health.ts';
import { HttpConnection } from '../http-connection.ts';
import type { Output } from '../output.ts';
import { duration } from '../usage-error.ts';
import { describeOutage } from './status-command.ts';

interface DoctorOptions extends AdminOptions {
  /** Duration of the watch, in milliseconds. */
  readonly hold: number;
  readonly production?: boolean;
}

/** `doctor`: names faults of the cluster and changes by proxies between this machine and a gateway, or checks the production checklist. */
export function addDoctorCommand(program: Command, output: Output): void {
  adminOptions(program.command('doctor'))
    .description(
      'check the health of the cluster, as the console shows it, and find what proxies in front of a gateway change; writes and removes keys below holdfast-doctor/',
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
      const readFacts = (): Facts => readClusterFacts(target, resolveAdminTarget(options));
      if (options.production === true) {
        const facts = readFacts();
        await report(await findOutage(facts), 'operations/runbooks/range-without-leader', options, output);
        await report(checkProduction(facts), 'operations/checklist', options, output);
      } else if (url === undefined) {
        await report(
          checkCluster(readFacts(), target, options, output),
          'operations/runbooks/README',
          options,
          output,
        );
      } else {
        // The token for another address may be that of another cluster, so the admin app does not get it.
        await report(checkPath(target, options), 'guide/proxies', options, output);
      }
    });
}

type Facts = ReturnType<typeof readClusterFacts>;

async function* checkCluster(
  facts: Facts,
  target: Target,
  options: DoctorOptions,
  output: Output,
): AsyncGenerator<Finding> {
  const health = await facts.health().catch((error: unknown) => asError(error));
  if (health instanceof Error) {
    if (isDown(health) && findAdminUrl(options, process.env) !== undefined)
      yield { ok: false, text: `no admin app responds, so no job runs: ${health.message}` };
    else
      output.note(`The health of the cluster is not checked, which needs the admin app: ${health.message}`);
    const outage = await findOutage(facts);
    yield* outage;
    if (outage.length > 0) return;
  } else {
    yield* listHealthChecks(health);
    // The requests below would fail without an explanation.
    if (health.health === 'failing') return;
    // This machine can have other addresses of gateways than the admin app.
    const failure = await facts.gateways().then(() => undefined, asError);
    if (isDown(failure)) yield { ok: false, text: `a gateway does not respond: ${failure.message}` };
    for (const url of await facts.silentAdmins())
      yield { ok: false, text: `the admin app ${url} does not respond` };
  }
  yield* checkPath(target, options);
}

async function* checkPath(target: Target, { hold }: DoctorOptions): AsyncGenerator<Finding> {
  await using gateway = new HttpConnection(target);
  yield* findings(gateway, hold);
}

/** What a gateway knows of an outage, in which all other checks would fail. Only operators may ask. */
async function findOutage(facts: Facts): Promise<readonly Finding[]> {
  const text = await facts.cluster().then(describeOutage, () => undefined);
  return text === undefined ? [] : [{ ok: false, text }];
}

function isDown(error: unknown): error is ClusterError {
  return error instanceof ClusterError && error.status === 0;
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
  if (json === true && all.length > 0) output.json(all);
  const bad = all.filter(({ ok }) => !ok).length;
  if (bad === 0) return;
  const detail = `${bad} of ${all.length} checks failed; see docs/${page}.md`;
  throw new ClusterError({ status: 502, code: 'doctor', detail, outcome: 'not_applied' });
}
