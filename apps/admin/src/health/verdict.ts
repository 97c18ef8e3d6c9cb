/** The health of the cluster, as the console, `holdfast doctor` and the metrics get it. Types only, because the page imports this file. */

export type Level = 'note' | 'warning' | 'critical';

/** Something that a finding is about. Only callers with the right to see it get it. */
export interface Subject {
  readonly type: 'node' | 'queue' | 'feed' | 'schedule' | 'job-schedule' | 'backups';
  readonly name: string;
  /** Of a queue, a feed or a schedule. */
  readonly keyspace?: { readonly name: string; readonly id: number };
  /** For a queue: the state of the messages in question. */
  readonly state?: 'ready' | 'delayed' | 'dead';
  readonly reason?: string | undefined;
}

/** A problem with a suggested action. Its texts have no names of keyspaces or of anything in them, which the role `monitor` must not see. */
export interface Finding {
  /** The same for all findings of one cause. It is a label of a metric. */
  readonly kind: string;
  readonly level: Level;
  /** The one process that it is about: `node 3`, `gateway 10.0.0.1:7700` or `the admin app`. It is a label of a metric. */
  readonly process?: string;
  readonly title: string;
  readonly effect: string;
  readonly advice?: string;
  /** A command that helps in a cluster of `npm start`. */
  readonly command?: string;
  readonly subjects?: readonly Subject[];
}

export interface Verdict {
  readonly health: 'healthy' | 'degraded' | 'failing';
  readonly summary: string;
  /** The most severe first. */
  readonly findings: readonly Finding[];
}
