import { expiresSoon } from '@holdfast/service';
import { have } from './backlog-findings.ts';
import { type Figures, HISTORY_MS, type ProcessHistory } from './process-history.ts';

const MINUTE_MS = 60_000;
/** The window of rates and shares, in milliseconds. */
const RATE_MS = 5 * MINUTE_MS;
/** For so long, a single event is reported, in milliseconds. */
const EVENT_MS = 10 * MINUTE_MS;
/** The remaining validity of a certificate that is reported, in milliseconds. */
export const CERTIFICATE_MS_MIN = 14 * 86_400_000;

/** A problem that shows in the metrics of processes. */
export interface Condition<Seen> {
  readonly kind: string;
  /** Default: `warning`. */
  readonly level?: 'critical';
  /** It is reported when it has lasted so long, because a healthy cluster has it for moments. */
  readonly minutes: number;
  /** @returns the title of the finding, or false */
  readonly find: (seen: Seen, name: string, wallMs: number) => string | false;
  readonly effect: string;
  /** The name of its page in `docs/operations/runbooks`. Default: the kind. */
  readonly runbook?: string;
}

/** Each is checked for every process. */
export const PROCESS_CONDITIONS: readonly Condition<ProcessHistory>[] = [
  {
    kind: 'memory-low',
    minutes: 10,
    find: ({ now }, name) => now.heapShare > 0.9 && `The heap of ${name} is ${percent(now.heapShare)} full`,
    effect: 'The process ends when it is full.',
  },
  {
    kind: 'event-loop-busy',
    minutes: 10,
    find: (one, name) =>
      one.rate('busySeconds', RATE_MS) > 0.9 && `The processor of ${name} is over 90 % busy`,
    effect: 'All its requests wait longer.',
  },
  {
    kind: 'certificate',
    minutes: 1,
    find({ now }, name, wallMs) {
      const ending = (['tls', 'https'] as const)
        .map((use) => ({
          validFromMs: 1000 * now[`${use}ValidFromSeconds`],
          expiresAtMs: 1000 * now[`${use}ExpiresAtSeconds`],
        }))
        .find((period) => expiresSoon(period, wallMs, CERTIFICATE_MS_MIN));
      return (
        ending !== undefined &&
        `The certificate of ${name} is valid only until ${new Date(ending.expiresAtMs).toISOString()}`
      );
    },
    effect: 'After that, connections to it fail.',
    runbook: 'certificate-expires',
  },
  {
    kind: 'unexpected-exceptions',
    minutes: 0,
    find: (one, name) =>
      one.increase('exceptions', EVENT_MS) > 0 && `An internal error of ${name} has ended requests`,
    effect: 'This is a bug in Holdfast. The log of the process has the exception.',
  },
  {
    kind: 'replica-lags',
    minutes: 5,
    find: ({ now }, name) =>
      now.lagEntries > 10_000 &&
      `A replica of a range that ${name} leads is ${now.lagEntries.toLocaleString('en')} entries behind`,
    effect: 'Its eventual reads are stale, and it does not count as a spare.',
  },
  {
    kind: 'leaderless-replica-away',
    minutes: 5,
    find: ({ now }, name) =>
      now.hintAgeSeconds > 3600 && `A replica has missed leaderless writes of ${name} for over an hour`,
    effect: 'These writes have fewer copies.',
  },
  {
    kind: 'transaction-stuck',
    minutes: 1,
    find: ({ now }, name) =>
      now.oldestLockSeconds > 10 &&
      `A transaction has locked keys on ${name} for ${Math.round(now.oldestLockSeconds)} seconds`,
    effect: 'Their reads and writes wait, and so do watches.',
  },
  {
    kind: 'log-sync-slow',
    minutes: 5,
    find: (one, name) =>
      one.increase('fastSyncs', RATE_MS) < 0.99 * one.increase('syncs', RATE_MS) &&
      `The disk of ${name} is slow`,
    effect: 'More than 1 % of the syncs of its log take over 128 ms.',
  },
  {
    kind: 'writes-stall',
    minutes: 5,
    find: (one, name) =>
      one.rate('stalledSeconds', RATE_MS) > 0.05 && `Writes wait for compaction on ${name}`,
    effect: 'They do so for more than 5 % of the time.',
  },
  {
    // A node ends itself after a stall, and its last reading then explains why it is down.
    kind: 'disk-stalled',
    minutes: 0,
    find: ({ now }, name) => now.diskOperationSeconds >= 8 && `The disk of ${name} has stalled`,
    effect: 'The other replicas serve its ranges.',
  },
  {
    kind: 'disk-fills-up',
    minutes: 10,
    find(one, name) {
      const { diskFreeBytes, diskBytes } = one.now;
      const free = diskFreeBytes / diskBytes;
      const isFullInADay = diskFreeBytes + 86_400 * one.rate('diskFreeBytes', HISTORY_MS) < 0;
      return (free < 0.25 || (free < 0.5 && isFullInADay)) && `The disk of ${name} has ${percent(free)} left`;
    },
    effect: 'Writes are refused when it is full.',
    runbook: 'disk-full',
  },
  {
    kind: 'data-damaged',
    level: 'critical',
    minutes: 1,
    find: ({ now }, name) => now.damagedSpans > 0 && `Data on ${name} is damaged, and has not been repaired`,
    effect: 'The node cannot read these keys.',
  },
  {
    kind: 'connections-refused',
    minutes: 10,
    find: (one, name) =>
      one.rate('refusedConnections', RATE_MS) > 0.1 && `Connections to ${name} are refused`,
    effect: 'A process keeps connecting with wrong credentials or settings.',
  },
  {
    kind: 'nodes-unreachable',
    minutes: 2,
    find: ({ now }, name) => now.nodesConnected === 0 && `No data node is connected to ${name}`,
    effect: 'Its requests fail.',
  },
  {
    kind: 'link',
    minutes: 1,
    find: ({ now }, name) => now.relayedLinks > 0 && `A link from ${name} to a node is down`,
    effect: 'Another node relays its requests.',
    runbook: 'link-down',
  },
  {
    kind: 'clock',
    minutes: 1,
    find: ({ now }, name) =>
      Math.abs(now.clockOffsetSeconds) > 30 &&
      `The clock of ${name} is off by ${Math.round(now.clockOffsetSeconds)} s`,
    effect: 'It determines NOW() in statements, and the expiry of tokens.',
    runbook: 'gateway-clock-wrong',
  },
  {
    kind: 'audit-log-fails',
    minutes: 10,
    find: ({ now }, name) => now.auditFailing === 1 && `The audit log cannot be written by ${name}`,
    effect: 'It keeps denials and data accesses only as counts in its memory.',
    runbook: 'audit-log',
  },
  {
    kind: 'jobs-failing',
    minutes: 0,
    find(one) {
      const failed = one.increase('failedJobs', EVENT_MS);
      return failed > 0 && `${have(failed, 'job')} failed in the last ten minutes`;
    },
    effect: 'The list of jobs has the reason.',
  },
];

type Histories = readonly ProcessHistory[];

/** Each is checked once, with all processes. */
export const CLUSTER_CONDITIONS: readonly Condition<Histories>[] = [
  {
    kind: 'ranges-unavailable',
    level: 'critical',
    minutes: 1,
    find(all) {
      const ranges = findLeast(all, 'rangesUnavailable');
      return ranges > 0 && `${have(ranges, 'range')} lost the majority of the replicas`;
    },
    effect: 'Writes and strong reads of their keys fail.',
    runbook: 'range-without-leader',
  },
  {
    kind: 'ranges-under-replicated',
    minutes: 10,
    find(all) {
      const ranges = findLeast(all, 'rangesUnderReplicated');
      return ranges > 0 && `${have(ranges, 'range')} fewer live replicas than configured`;
    },
    effect: 'They tolerate fewer failures.',
  },
  {
    kind: 'leadership-unstable',
    minutes: 5,
    find: (all) =>
      sumIncreases(all, 'leaderships', EVENT_MS) > 3 * all.reduce((sum, { now }) => sum + now.rangesLed, 0) &&
      'Ranges change their leader more than three times in ten minutes',
    effect: 'Each change delays their writes.',
  },
  {
    kind: 'requests-failing',
    level: 'critical',
    minutes: 2,
    find(all) {
      const share = sumIncreases(all, 'failedRequests') / sumIncreases(all, 'requests');
      return share > 0.01 && `${percent(share)} of the requests have failed in the last five minutes`;
    },
    effect: 'Each response has a code, and says whether the request took effect.',
  },
  {
    kind: 'requests-slow',
    minutes: 10,
    find: (all) =>
      sumIncreases(all, 'fastKeyRequests') < 0.99 * sumIncreases(all, 'keyRequests') && 'Requests are slow',
    effect: 'More than 1 % of those for a single key take over 256 ms.',
  },
  {
    kind: 'audit-log-grows',
    minutes: 30,
    find: (all) =>
      all.some((one) => one.rate('auditRecords', 15 * MINUTE_MS) > 2) &&
      'The audit log grows by more than two records per second',
    effect: 'That takes over 100 MB a day on every node.',
    runbook: 'audit-log',
  },
  {
    kind: 'webhook-paused',
    minutes: 0,
    find: (all) => all.some(({ now }) => now.webhooksWithoutOwner > 0) && 'A webhook has been paused',
    effect: 'The API key of its owner has ended, so its messages wait in their queue.',
    runbook: 'owner-ended',
  },
];

/** A node that is cut off takes all others for dead, so the most hopeful node counts. */
function findLeast(all: Histories, name: keyof Figures): number {
  const values = all.map(({ now }) => now[name]).filter(Number.isFinite);
  return values.length === 0 ? 0 : Math.min(...values);
}

function sumIncreases(all: Histories, name: keyof Figures, windowMs = RATE_MS): number {
  return all.reduce((sum, one) => sum + one.increase(name, windowMs), 0);
}

function percent(share: number): string {
  return `${Math.floor(share * 100)} %`;
}
