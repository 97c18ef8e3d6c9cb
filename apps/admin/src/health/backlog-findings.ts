import type { NodeActivity } from '@holdfast/service';
import type { MeasuredQueue, QueueSurvey, SurveyedProducer } from '../console/queue-monitor.ts';
import type { Finding, Subject } from './verdict.ts';

/** By default, work that has waited for longer is reported, in milliseconds. */
export const BACKLOG_WARNING_MS_DEFAULT = 5 * 60 * 1000;

/** The asynchronous work of a cluster. */
export interface Backlog extends QueueSurvey {
  /** As the leader of `meta` reports them. */
  readonly producers: NonNullable<NodeActivity['producers']>;
  /** For each webhook whose requests all fail, by `keyspace/queue`: for how long, in milliseconds. */
  readonly webhookFailuresMs: ReadonlyMap<string, number>;
  /** Work that has waited for longer is reported, in milliseconds. */
  readonly warningMs: number;
}

interface ProducerKind {
  readonly noun: string;
  readonly late: Pick<Finding, 'effect' | 'advice'>;
  readonly failed?: Pick<Finding, 'effect' | 'advice'>;
}

const SEE_LOG = 'The log of the node that leads the range 1 has its errors.';

const PAUSED = {
  effect: 'The API key of its owner has ended, so no events are enqueued.',
  advice: 'Restart a paused feed before its maximum lag, or delete it.',
};

const PRODUCER_KINDS: Readonly<Record<string, ProducerKind | undefined>> = {
  feed: {
    noun: 'change feed',
    late: {
      effect: 'Its events arrive late, and it fails at its maximum lag.',
      advice: 'If it is blocked, its queue is full: start or add workers.',
    },
    failed: {
      effect: 'The consumers miss changes.',
      advice: 'Restart a failed feed, or delete it if nobody needs it.',
    },
  },
  schedule: {
    noun: 'schedule',
    late: { effect: 'Its messages are not enqueued on time.', advice: SEE_LOG },
    failed: {
      effect: 'It enqueues no further messages.',
      advice: 'Put a failed schedule again with a valid API key, or delete it.',
    },
  },
  log: {
    noun: 'DynamoDB stream',
    late: { effect: 'Its records arrive late.', advice: SEE_LOG },
    // A failed stream is disabled, and stays among the past streams of its table, so a warning would not end.
  },
};

/** Warns of work that has waited for too long, or that has stopped and waits for a person. */
export function backlogFindings(backlog: Backlog): readonly Finding[] {
  return [...queueFindings(backlog), ...webhookFindings(backlog), ...producerFindings(backlog)].map(
    (finding) => ({ level: 'warning', ...finding }),
  );
}

type Warning = Omit<Finding, 'level'>;

function* queueFindings({ queues, warningMs }: Backlog): Iterable<Warning> {
  const toAge = ({ figures }: MeasuredQueue): number => figures.oldestAgeMs ?? 0;
  const late = queues.filter((queue) => toAge(queue) > warningMs).toSorted((a, b) => toAge(b) - toAge(a));
  if (late.length > 0) {
    const waiting = late.reduce((sum, { figures }) => sum + figures.ready + figures.blocked, 0);
    yield {
      kind: 'queue-backlog',
      title: `${have(late.length, 'queue')} a backlog of ${quantity(waiting, 'message')}`,
      effect: `The oldest has waited for ${formatDuration(Math.max(...late.map(toAge)))}.`,
      advice: 'Start or add workers, or resume a paused webhook.',
      subjects: aboutQueues(late, 'ready'),
    };
  }
  const failed = queues.filter(({ figures }) => figures.dead > 0);
  if (failed.length > 0) {
    const letters = failed.reduce((sum, { figures }) => sum + figures.dead, 0);
    yield {
      kind: 'dead-letters',
      title: `${have(failed.length, 'queue')} ${quantity(letters, 'dead letter')}`,
      effect:
        'A dead letter is not delivered again, and that of a feed holds back the later events of its key.',
      advice: 'Correct the cause, and then redrive or discard them.',
      subjects: aboutQueues(failed, 'dead'),
    };
  }
}

function* webhookFindings({ queues, webhookFailuresMs, warningMs }: Backlog): Iterable<Warning> {
  const failing = new Map([...webhookFailuresMs].filter(([, ms]) => ms > warningMs));
  if (failing.size === 0) return;
  yield {
    kind: 'webhook-failing',
    title: `${have(failing.size, 'webhook')} delivered nothing for ${formatDuration(Math.min(...failing.values()))}`,
    effect: 'All requests fail, and messages become dead letters after their last attempt.',
    advice: 'The delayed messages of the queue show the last error.',
    subjects: aboutQueues(
      queues.filter(({ keyspace, figures }) => failing.has(`${keyspace.name}/${figures.name}`)),
      'delayed',
    ),
  };
}

function aboutQueues(queues: readonly MeasuredQueue[], state: NonNullable<Subject['state']>): Subject[] {
  return queues.map(({ keyspace: { id, name }, figures }) => ({
    type: 'queue',
    keyspace: { id, name },
    name: figures.name,
    state,
  }));
}

function* producerFindings({ producers, troubled, warningMs }: Backlog): Iterable<Warning> {
  for (const { kind, failed: counted, paused = 0, lagMs } of producers) {
    const known = PRODUCER_KINDS[kind];
    if (known === undefined) continue;
    const { noun } = known;
    const about = (trouble: SurveyedProducer['trouble']): Pick<Required<Finding>, 'kind' | 'subjects'> => ({
      kind: `${kind}-${trouble}`,
      subjects: troubled.flatMap((one) =>
        one.subject.type === kind && one.trouble === trouble ? one.subject : [],
      ),
    });
    // The nodes also count the schedules of jobs, which have a finding of their own.
    const failed = kind === 'schedule' ? Math.min(counted, about('failed').subjects.length) : counted;
    if (failed > 0 && known.failed !== undefined)
      yield { title: `${have(failed, noun)} failed`, ...known.failed, ...about('failed') };
    if (paused > 0) yield { title: `${have(paused, noun)} been paused`, ...PAUSED, ...about('paused') };
    if (lagMs > warningMs)
      yield { title: `A ${noun} is ${formatDuration(lagMs)} behind`, ...known.late, ...about('behind') };
  }
}

/** `1 queue has`, `2 queues have`. */
export function have(count: number, noun: string): string {
  return `${quantity(count, noun)} ${count === 1 ? 'has' : 'have'}`;
}

function quantity(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

const UNITS_MS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

/** `13 minutes`, rounded down, in the largest unit of which it has two. */
function formatDuration(ms: number): string {
  const [unit, unitMs] = UNITS_MS.find(([, size]) => ms >= 2 * size) ?? ['second', 1000];
  return quantity(Math.floor(ms / unitMs), unit);
}
