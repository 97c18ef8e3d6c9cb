import { mayCluster } from '../api/rights.ts';
import { DrillStatus, useBackups } from '../backups/backups.tsx';
import { type Job, useJobs } from '../jobs/jobs.ts';
import { Link } from '../parts/page.tsx';

/** The state of backups and of running jobs. */
export function SafetyPanel() {
  const { data, problem } = useJobs();
  const running = data?.jobs.filter(({ state }) => state === 'running').map(({ kind }) => kind);
  return (
    <section class="safety" aria-label="Backups and jobs">
      <h2>Backups and jobs</h2>
      {mayCluster('admin') && <BackupStatus jobs={data?.jobs} />}
      {problem !== undefined && <p class="quiet-text">Jobs cannot be shown. {problem}</p>}
      {running !== undefined && (
        <p>
          {running.length === 0 ? 'No job that you may see is running.' : `Running: ${running.join(', ')}.`}{' '}
          <Link view="jobs">All jobs</Link>
        </p>
      )}
    </section>
  );
}

function BackupStatus({ jobs }: { readonly jobs: readonly Job[] | undefined }) {
  const { data, problem } = useBackups(jobs);
  if (problem !== undefined) return <p class="quiet-text">Backups cannot be shown. {problem}</p>;
  return data === undefined ? null : <DrillStatus {...data} />;
}
