import type { Command } from 'commander';
import { ClusterError } from '../cluster-error.ts';
import { connectionOptions, type ConnectionOptions, resolveHttpTarget } from '../connection.ts';
import { type Finding, findings } from '../doctor/findings.ts';
import { HttpConnection } from '../http-connection.ts';
import type { Output } from '../output.ts';
import { duration } from '../usage-error.ts';

interface DoctorOptions extends ConnectionOptions {
  /** Duration of the watch, in milliseconds. */
  readonly hold: number;
}

/** `doctor`: detects changes by proxies between this machine and a gateway. */
export function addDoctorCommand(program: Command, output: Output): void {
  connectionOptions(program.command('doctor'))
    .description(
      'find what proxies in front of a gateway change; writes and removes keys below holdfast-doctor/',
    )
    .argument('[url]', 'the address that applications use')
    .option('--hold <time>', 'hold a watch open for this long, to find time limits', duration, 0)
    .action(async (url: string | undefined, options: DoctorOptions) => {
      await using gateway = new HttpConnection(
        resolveHttpTarget(url === undefined ? options : { ...options, url }),
      );
      const all: Finding[] = [];
      for await (const finding of findings(gateway, options.hold)) {
        all.push(finding);
        if (options.json !== true) output.line(`${finding.ok ? 'ok  ' : 'BAD '}  ${finding.text}`);
      }
      if (options.json === true) output.json(all);
      const bad = all.filter(({ ok }) => !ok).length;
      if (bad === 0) return;
      const detail = `${bad} of ${all.length} checks failed; see docs/guide/proxies.md`;
      throw new ClusterError({ status: 502, code: 'doctor', detail, outcome: 'applied' });
    });
}
