import type { Clock } from '@holdfast/io';
import { CLUSTER_CONDITIONS, type Condition, PROCESS_CONDITIONS } from './process-conditions.ts';
import { ProcessHistory, toFigures } from './process-history.ts';
import type { Finding } from './verdict.ts';

/** How often the metrics of all processes are read, in milliseconds. */
export const METRICS_INTERVAL_MS = 15_000;
/** The last reading of a process counts for so long, in milliseconds. */
const VALID_MS = 300_000;

/** The response of a process at `/metrics`. */
export interface ProcessMetrics {
  /** As in {@link Finding.process}. */
  readonly name: string;
  readonly node?: number;
  /** The address can be that of a load balancer, where each reading reaches one of several processes. */
  readonly isShared?: boolean;
  /** Undefined if it has refused the token. */
  readonly text: string | undefined;
}

interface Watched extends Omit<ProcessMetrics, 'text'> {
  readonly history: ProcessHistory;
}

/** Follows the metrics of all processes, and finds the conditions that have lasted for long enough. */
export class ProcessMonitor {
  readonly #read: () => Promise<readonly ProcessMetrics[]>;
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  /** By name, and by start time if the name is shared. */
  readonly #watched = new Map<string, Watched>();
  /** Since when each condition is met, by its kind and its process. */
  #sinceMs: ReadonlyMap<string, number> = new Map();
  #findings: readonly Finding[] = [];
  #reading: Promise<void> | undefined;
  #readAtMs = Number.NEGATIVE_INFINITY;

  /** @param read never rejects, and omits the processes that do not respond */
  constructor(read: () => Promise<readonly ProcessMetrics[]>, clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    this.#read = read;
    this.#clock = clock;
  }

  get findings(): readonly Finding[] {
    return this.#findings;
  }

  /** Reads the metrics if they are older than `ageMs`. */
  step(ageMs: number): Promise<void> {
    if (this.#clock.monotonicMs() - this.#readAtMs < ageMs) return Promise.resolve();
    return (this.#reading ??= this.#read()
      .then((responses) => this.#record(responses))
      .finally(() => (this.#reading = undefined)));
  }

  #record(responses: readonly ProcessMetrics[]): void {
    const atMs = this.#clock.monotonicMs();
    // Nobody knows whether a condition has lasted through a pause of the readings.
    if (atMs - this.#readAtMs > VALID_MS) this.#sinceMs = new Map();
    this.#readAtMs = atMs;
    for (const [id, { history }] of this.#watched)
      if (atMs - history.readAtMs > VALID_MS) this.#watched.delete(id);
    for (const { text, ...process } of responses) {
      if (text === undefined) continue;
      const figures = toFigures(text);
      const id = process.isShared === true ? `${process.name} ${figures.startedAtSeconds}` : process.name;
      const known = this.#watched.get(id)?.history;
      if (known?.now.startedAtSeconds === figures.startedAtSeconds) known.add({ atMs, figures });
      else this.#watched.set(id, { ...process, history: new ProcessHistory({ atMs, figures }) });
    }
    this.#findings = [...this.#findLasting(atMs), ...responses.flatMap(findRefusal)];
  }

  #findLasting(atMs: number): readonly Finding[] {
    const findings: Finding[] = [];
    const met = new Map<string, number>();
    const check = <Seen>(condition: Condition<Seen>, seen: Seen, id = '', process?: Watched): void => {
      const { kind, level = 'warning', minutes, find, effect, runbook = kind } = condition;
      const title = find(seen, process?.name ?? '', this.#clock.wallMs());
      if (title === false) return;
      const sinceMs = this.#sinceMs.get(`${kind} ${id}`) ?? atMs;
      met.set(`${kind} ${id}`, sinceMs);
      if (atMs - sinceMs < minutes * 60_000) return;
      const advice = `See docs/operations/runbooks/${runbook}.md.`;
      findings.push({ kind, level, title, effect, advice, ...(process && aboutProcess(process)) });
    };
    for (const [id, process] of this.#watched)
      for (const condition of PROCESS_CONDITIONS) check(condition, process.history, id, process);
    // The last view that a dead node had of the cluster would hide the present one.
    const current = [...this.#watched.values()].flatMap(({ isShared, history }) =>
      isShared === true || history.readAtMs === atMs ? history : [],
    );
    for (const condition of CLUSTER_CONDITIONS) check(condition, current);
    this.#sinceMs = met;
    return findings;
  }
}

function findRefusal({ text, ...process }: ProcessMetrics): readonly Finding[] {
  if (text !== undefined) return [];
  return [
    {
      kind: 'metrics-refused',
      level: 'warning',
      title: `The metrics of ${process.name} cannot be read`,
      effect: 'Problems that only they show are not reported, and raise no alert.',
      advice: 'Give the admin app the HOLDFAST_METRICS_TOKEN of that process.',
      ...aboutProcess(process),
    },
  ];
}

/** The members of a finding that name its process. */
export function aboutProcess({
  name,
  node,
}: Pick<ProcessMetrics, 'name' | 'node'>): Pick<Finding, 'process' | 'subjects'> {
  return { process: name, ...(node !== undefined && { subjects: [{ type: 'node', name: String(node) }] }) };
}
