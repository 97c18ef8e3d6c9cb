import { useResource } from '../api/resource.ts';
import { caller } from '../api/rights.ts';
import { filter } from '../parts/filters.tsx';
import { Field, FormButton, Select } from '../parts/form.tsx';
import type { FormValues } from '../parts/form-values.ts';
import { Link, Loaded, Page, Panel } from '../parts/page.tsx';
import { JobTable } from './job-table.tsx';
import { type JobKind, startJob, useJobs, useSchedules } from './jobs.ts';
import { emptyParameters, namesOfParameters } from './parameters-form.ts';
import { ScheduleTable } from './schedule-table.tsx';

/** Jobs and schedules of all kinds. */
export function JobsView() {
  const list = useJobs();
  const planned = useSchedules();
  const { kinds = [] } = useResource<{ kinds: readonly JobKind[] }>('v1/job-kinds').data ?? {};
  const isAdmin = caller.value?.grants.some(({ role }) => role === 'admin') === true;
  const chosen = filter('schedule');
  const schedules = (
    <Panel
      title="Schedules"
      actions={chosen !== undefined && <Link view="jobs">All jobs and schedules</Link>}
    >
      <Loaded resource={planned}>
        {(data) => (
          <ScheduleTable
            schedules={data.schedules.filter(({ name }) => chosen === undefined || name === chosen)}
            empty="There is no schedule that you may see."
          />
        )}
      </Loaded>
    </Panel>
  );
  return (
    <Page
      title="Jobs"
      lead="Long operations run as jobs, which survive restarts. You see the jobs that your role could start."
      actions={isAdmin && kinds.length > 0 && <StartJob kinds={kinds} />}
    >
      {chosen !== undefined && schedules}
      <Panel title="Recent jobs">
        <Loaded resource={list}>
          {({ jobs }) => (
            <JobTable
              jobs={jobs.filter(({ schedule }) => chosen === undefined || schedule === chosen)}
              empty={
                chosen === undefined
                  ? 'No job that you may see has run in the last 30 days.'
                  : 'None of the recent jobs is of this schedule.'
              }
            />
          )}
        </Loaded>
      </Panel>
      {chosen === undefined && schedules}
    </Page>
  );
}

/** Starts a job of any kind, with its parameters as JSON. */
function StartJob({ kinds }: { readonly kinds: readonly JobKind[] }) {
  const chosen = (values: FormValues): JobKind | undefined =>
    kinds.find(({ name }) => name === values.text('kind')) ?? kinds[0];
  return (
    <FormButton
      button="Start a job"
      title="Start a job"
      submit="Start …"
      toAction={(values) => startJob(chosen(values)?.name ?? '', parseParameters(values.text('parameters')))}
      // The page cannot tell which kinds and parameters delete data.
      toQuestion={(values) => ({
        title: `Start this ${chosen(values)?.name} job?`,
        text: `${chosen(values)?.description} Parameters: ${values.text('parameters')}`,
        action: 'Start',
      })}
    >
      {(values) => {
        const { name = '', description, parameters = {} } = chosen(values) ?? {};
        return (
          <>
            <Select
              label="Kind"
              name="kind"
              options={Object.fromEntries(kinds.map((kind) => [kind.name, kind.name]))}
              hint={description}
            />
            <Field
              key={name}
              label="Parameters, as JSON"
              name="parameters"
              required
              initial={emptyParameters(parameters)}
              hint={namesOfParameters(parameters) || 'This kind has no parameters.'}
            />
          </>
        );
      }}
    </FormButton>
  );
}

/** Invalid JSON is passed on as a string, which the server rejects. */
function parseParameters(text = '{}'): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
