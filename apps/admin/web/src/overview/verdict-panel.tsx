import type { Finding, Subject } from '../../../src/health/verdict.ts';
import type { View } from '../app/views.ts';
import { connection, state } from '../live/live.ts';
import { visibleText } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Link } from '../parts/page.tsx';
import { Copyable } from '../parts/shell.tsx';

const ICONS = { healthy: 'healthy', degraded: 'warning', failing: 'critical' } as const;

/** The health of the cluster in one line, with suggested actions. */
export function VerdictPanel() {
  const verdict = state.value?.verdict;
  // The last verdict may be wrong by now.
  if (verdict === undefined || connection.value === 'lost') return null;
  const { health, summary, findings } = verdict;
  return (
    <section class={`verdict ${health}`} aria-label="Health">
      <h1 aria-live="polite">
        <Icon name={ICONS[health]} />
        <strong>{health === 'healthy' ? 'Healthy' : health === 'degraded' ? 'Degraded' : 'Failing'}</strong>
        <span>{summary}</span>
      </h1>
      {findings.length > 0 && (
        <ul class="findings">
          {findings.map((finding) => (
            <FindingItem key={finding.title} {...finding} />
          ))}
        </ul>
      )}
    </section>
  );
}

function FindingItem({ level, title, effect, advice, command, subjects = [] }: Finding) {
  return (
    <li>
      <Icon name={level} label={level} />
      <div>
        <b>{title}.</b> {effect} {advice}
        {subjects.map((subject) => (
          <SubjectLine key={JSON.stringify(subject)} {...subject} />
        ))}
        {command !== undefined && <Copyable label="after npm start" text={command} />}
      </div>
    </li>
  );
}

function SubjectLine({ type, name, keyspace: found, state: shown, reason }: Subject) {
  const keyspace = found?.name;
  const path = visibleText(`${keyspace}/${name}`);
  const targets: Record<Subject['type'], readonly [string, View, Record<string, string | undefined>?]> = {
    node: [`Node ${name}`, 'node', { node: name }],
    queue: [path, 'queues', { keyspace, prefix: name, queue: name, state: shown }],
    feed: [path, 'feeds', { keyspace, prefix: name }],
    schedule: [path, 'queues', { keyspace, prefix: name }],
    'job-schedule': [name, 'jobs', { schedule: name }],
    backups: [name, 'backups'],
  };
  const [label, view, parameters = {}] = targets[type];
  return (
    <p class="subject">
      <Link view={view} parameters={parameters}>
        {label}
      </Link>
      {reason !== undefined && `: ${reason}`}
    </p>
  );
}
