import { OwnerField } from '../access/owner-field.tsx';
import { readJson } from '../api/resource.ts';
import type { Schedule } from '../jobs/jobs.ts';
import { Field, FormButton, Select } from '../parts/form.tsx';
import type { FormValues } from '../parts/form-values.ts';
import type { Question } from '../parts/question.tsx';
import type { Versioned } from '../parts/stored-fields.ts';

const JOBS = { full: 'Full backup', incremental: 'Incremental backup', drill: 'Restore drill' };
const TIMINGS = {
  '0 2 * * *': 'Every day at 02:00',
  '0 * * * *': 'Every hour',
  '0 4 * * 0': 'Every Sunday at 04:00',
  custom: 'Cron expression',
};
const RULES = { last: 'Latest', daily: 'Daily', weekly: 'Weekly', monthly: 'Monthly' };

export function ScheduleForm() {
  return (
    <FormButton
      button="Create schedule"
      title="Create a schedule"
      submit="Create"
      stored={{ read: readDefinition }}
      toAction={(values) => ({
        method: 'PUT',
        path: `v1/schedules/${encodeURIComponent(values.text('name') ?? 'NAME')}`,
        body: {
          kind: values.text('job') === 'drill' ? 'backup-drill' : 'backup',
          parameters:
            values.text('job') === 'drill'
              ? {}
              : { incremental: values.text('job') === 'incremental', keep: toRetention(values) },
          cron: values.text('cron') ?? values.text('timing'),
          time_zone: values.text('zone'),
          owner_key: values.text('owner'),
        },
      })}
      toQuestion={toQuestion}
    >
      {(values) => (
        <>
          <div class="row">
            <Field
              label="Name"
              name="name"
              required
              format={{
                pattern: String.raw`[a-z0-9][a-z0-9\-]{0,63}`,
                advice: 'Use up to 64 lowercase letters, digits and hyphens, and no hyphen first.',
              }}
              placeholder="nightly"
              hint="Lowercase letters, digits and hyphens."
            />
            <Select label="Job" name="job" options={JOBS} />
          </div>
          <div class="row">
            <Select label="Runs" name="timing" options={TIMINGS} />
            <Field
              label="Time zone"
              name="zone"
              required
              initial={new Intl.DateTimeFormat().resolvedOptions().timeZone}
              suggestions={Intl.supportedValuesOf('timeZone')}
            />
          </div>
          {values.text('timing') === 'custom' && (
            <Field
              label="Cron expression"
              name="cron"
              required
              placeholder="30 2 * * *"
              hint="Minute, hour, day of the month, month and day of the week."
            />
          )}
          <OwnerField noun="schedule" keyspace="*" />
          {values.text('job') !== 'drill' && (
            <fieldset>
              <legend>Backups to keep</legend>
              <div class="row">
                {Object.entries(RULES).map(([name, label]) => (
                  <Field key={name} label={label} name={name} type="number" min={1} />
                ))}
              </div>
              <small>
                After each run, backups that no rule keeps are deleted. Leave all four empty to keep every
                backup.
              </small>
            </fieldset>
          )}
        </>
      )}
    </FormButton>
  );
}

function toRetention(values: FormValues): Readonly<Record<string, number>> | undefined {
  const rules = Object.keys(RULES).flatMap((name) => {
    const kept = values.number(name);
    return kept === undefined ? [] : [[name, kept] as const];
  });
  return rules.length === 0 ? undefined : Object.fromEntries(rules);
}

/** Of the schedule with the name in the form, without its times, which change by themselves. */
async function readDefinition(values: FormValues): Promise<Versioned<object>> {
  const { schedules } = await readJson<{ readonly schedules: readonly Schedule[] }>('v1/schedules');
  const found = schedules.find(({ name }) => name === values.text('name'));
  if (found === undefined) return undefined;
  const { kind, parameters, cron, every_seconds, time_zone, owner, version } = found;
  return { content: { kind, parameters, cron, every_seconds, time_zone, owner_key: owner?.id }, version };
}

function toQuestion(values: FormValues): Omit<Question, 'lines'> | undefined {
  const rules = Object.entries(toRetention(values) ?? {}).map(([rule, kept]) =>
    rule === 'last' ? `the latest ${kept}` : `${kept} ${rule}`,
  );
  if (rules.length === 0) return undefined;
  return {
    title: `Save the schedule ${values.text('name')}?`,
    text: `Each run keeps ${rules.join(', ')} and deletes all other backups of this cluster, including those made by hand or by other schedules.`,
    action: 'Save schedule',
  };
}
