import type { Command } from 'commander';
import { type AdminOptions, adminOptions } from '../admin-connection.ts';
import type { Output } from '../output.ts';
import { UsageError } from '../usage-error.ts';
import { type KeepOptions, keepOptions, toKeepRules } from './keep-options.ts';
import { putSchedule, scheduleTable, type TimingOptions, timingOptions } from './job-schedule-commands.ts';

interface ScheduleOptions extends AdminOptions, TimingOptions, KeepOptions {
  readonly incremental?: boolean;
  readonly drill?: boolean;
}

/** `backup schedule`: lets the admin app create and verify backups regularly. */
export function addBackupSchedule(backups: Command, output: Output): void {
  keepOptions(timingOptions(adminOptions(backups.command('schedule'))))
    .description(
      'schedule backups to the place of the admin app, replacing a schedule of the same name; see also: holdfast job schedule',
    )
    .option('--incremental', 'only what has changed since the last one')
    .option('--drill', 'instead: restore the newest one beside the data, and compare')
    .action(async (options: ScheduleOptions) => {
      const { incremental = false, drill = false, json } = options;
      const keep = toKeepRules(options);
      if (drill && (incremental || keep !== undefined))
        throw new UsageError('--drill takes neither --incremental nor --keep options');
      const [name, kind, parameters] = drill
        ? ['backup-drill', 'backup-drill', {}]
        : [incremental ? 'backup-increments' : 'backup', 'backup', { incremental, keep }];
      const schedule = await putSchedule(options, name, { kind, parameters });
      if (json === true) output.json(schedule);
      else output.line(scheduleTable([schedule]));
    });
}
