import { companionName } from '@holdfast/catalog';
import type { KeyspaceInfo } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { listNames, type QueueTotals, readQueueTotals } from '@holdfast/coordination';
import { keyspaceId } from '@holdfast/io';
import { type ErrorCode, HoldfastError } from '@holdfast/wire';
import type { Subject } from '../health/verdict.ts';
import type { QueueFigures, QueueRates } from './messages.ts';

/** Most requests of one step. A request lists the keyspaces, lists a page of names, or measures one queue. */
const STEP_REQUESTS_MAX = 50;
/** Most queues of one pass, which bounds the memory. */
const QUEUES_MAX = 5000;
const NAMES_MAX = 100;
/** After so long without a step, the figures are discarded, in milliseconds. */
const IDLE_MS_MAX = 60_000;
/** The deadline of a request, in milliseconds. It is short, because an unavailable queue delays the later ones. */
const DEADLINE = { deadlineMs: 2000 };

export interface MeasuredQueue {
  readonly keyspace: KeyspaceInfo;
  readonly figures: QueueFigures;
}

/** A feed or a schedule that needs attention. */
export interface SurveyedProducer {
  readonly subject: Subject;
  readonly trouble: 'failed' | 'paused' | 'behind';
}

export interface PassOptions {
  /** The least time between the beginnings of two passes, in milliseconds. */
  readonly intervalMs: number;
  /** Set while the nodes count feeds or schedules that need attention. The pass then finds them, with this lag or more. */
  readonly producerLagMs?: number | undefined;
}

/** The latest figures of the queues of all keyspaces. */
export interface QueueSurvey {
  readonly queues: readonly MeasuredQueue[];
  readonly troubled: readonly SurveyedProducer[];
  /** False during the first pass, and after one that has missed queues because of an error or of their number. */
  readonly isComplete: boolean;
  /** Why the last pass has missed queues. Only a code, because a message can name a keyspace. */
  readonly failure?: ErrorCode | undefined;
}

interface Measurement extends MeasuredQueue {
  readonly totals: QueueTotals;
  readonly atMs: number;
}

/** It yields after each request, and returns whether it has measured every queue. */
type Pass = AsyncGenerator<void, boolean>;

/**
 * Measures the queues of all keyspaces in turn. The work of a step is bounded, so with more queues each is measured less often.
 * It has no caller and reads only names and counts; whoever shows them checks the rights.
 */
export class QueueMonitor {
  readonly #client: DirectClient;
  readonly #monotonicMs: () => number;
  /** By {@link toId}. */
  readonly #measurements = new Map<string, Measurement>();
  #pass: Pass | undefined;
  #troubled: readonly SurveyedProducer[] = [];
  #passBeganAtMs = Number.NEGATIVE_INFINITY;
  #steppedAtMs = 0;
  #isComplete = false;
  #failure: ErrorCode | undefined;
  #stepping: Promise<void> | undefined;

  constructor(client: DirectClient, monotonicMs: () => number) {
    this.#client = client;
    this.#monotonicMs = monotonicMs;
  }

  get survey(): QueueSurvey {
    if (this.#isIdle) return { queues: [], troubled: [], isComplete: false };
    return {
      queues: [...this.#measurements.values()],
      troubled: this.#troubled,
      isComplete: this.#isComplete,
      failure: this.#failure,
    };
  }

  /** The throughput of a queue; empty before its second measurement. */
  findRates(keyspace: number, name: string): QueueRates {
    const found = this.#isIdle ? undefined : this.#measurements.get(toId(keyspace, name));
    const { enqueuedPerSecond, finishedPerSecond } = found?.figures ?? {};
    return { enqueuedPerSecond, finishedPerSecond };
  }

  /** Continues the current pass, or begins one if that is due. During another step, it waits for that. Never rejects. */
  step(options: PassOptions): Promise<void> {
    return (this.#stepping ??= this.#step(options).finally(() => (this.#stepping = undefined)));
  }

  /** Steps without pauses, until a pass that begins after this call has ended. Never rejects. */
  async refresh(options: PassOptions, signal: AbortSignal): Promise<void> {
    const sinceMs = this.#monotonicMs();
    do await this.step({ ...options, intervalMs: 0 });
    while (!signal.aborted && (this.#pass !== undefined || this.#passBeganAtMs < sinceMs));
  }

  async #step({ intervalMs, producerLagMs }: PassOptions): Promise<void> {
    if (this.#isIdle) {
      this.#measurements.clear();
      this.#failure = undefined;
      [this.#pass, this.#troubled, this.#isComplete] = [undefined, [], false];
    }
    this.#steppedAtMs = this.#monotonicMs();
    if (this.#pass === undefined) {
      if (this.#steppedAtMs - this.#passBeganAtMs < intervalMs) return;
      this.#passBeganAtMs = this.#steppedAtMs;
      this.#pass = this.#runPass(producerLagMs);
    }
    for (let requests = 0; requests < STEP_REQUESTS_MAX; requests++) {
      const { done, value } = await this.#pass.next();
      this.#steppedAtMs = this.#monotonicMs();
      if (done !== true) continue;
      [this.#pass, this.#isComplete] = [undefined, value];
      if (value || this.#measurements.size === QUEUES_MAX) this.#failure = undefined;
      break;
    }
  }

  get #isIdle(): boolean {
    return this.#monotonicMs() - this.#steppedAtMs > IDLE_MS_MAX;
  }

  async *#runPass(producerLagMs: number | undefined): Pass {
    const seen = new Set<string>();
    const keyspaces = await listCoordinatedKeyspaces(this.#client).catch(this.#noteFailure);
    yield;
    let isComplete = keyspaces !== undefined;
    for (const keyspace of keyspaces ?? []) isComplete = (yield* this.#visit(keyspace, seen)) && isComplete;
    for (const id of this.#measurements.keys()) if (!seen.has(id)) this.#measurements.delete(id);
    const troubled: SurveyedProducer[] = [];
    try {
      if (producerLagMs !== undefined)
        for (const keyspace of keyspaces ?? []) yield* this.#findTroubled(keyspace, producerLagMs, troubled);
    } catch {
      isComplete = false;
    }
    this.#troubled = troubled;
    return isComplete;
  }

  async *#findTroubled(
    { id, name }: KeyspaceInfo,
    lagMs: number,
    found: SurveyedProducer[],
  ): AsyncGenerator<void> {
    const { coordination } = this.#client;
    const [keyspace, request] = [{ id, name }, { keyspace: keyspaceId(id) }];
    // All feeds of a keyspace fit into one page.
    for (const feed of (await coordination.listFeeds(request, DEADLINE)).feeds) {
      const subject: Subject = { type: 'feed', keyspace, name: feed.name };
      if (feed.state === 'failed' || feed.state === 'paused') found.push({ subject, trouble: feed.state });
      else if (feed.lagMs > lagMs) found.push({ subject, trouble: 'behind' });
    }
    let after: string | undefined;
    do {
      yield;
      const { schedules, next } = await coordination.listSchedules({ ...request, after }, DEADLINE);
      for (const { failure: reason, paused, nextAtMs, ...schedule } of schedules) {
        const subject: Subject = { type: 'schedule', keyspace, name: schedule.name, reason };
        if (reason !== undefined) found.push({ subject, trouble: 'failed' });
        else if (paused !== true && Date.now() - nextAtMs > lagMs) found.push({ subject, trouble: 'behind' });
      }
      after = next;
    } while (after !== undefined);
    yield;
  }

  /** Measures the queues of one keyspace. @param seen gets the id of each queue that is listed */
  async *#visit(keyspace: KeyspaceInfo, seen: Set<string>): Pass {
    const selection = { companion: companionName(keyspace), kind: 'queues', prefix: '' } as const;
    let isComplete = true;
    let after: string | undefined;
    do {
      if (seen.size === QUEUES_MAX) return false;
      const limit = Math.min(NAMES_MAX, QUEUES_MAX - seen.size);
      const page = await listNames(this.#execute, { ...selection, after, limit }).catch(this.#noteFailure);
      yield;
      if (page === undefined) return false;
      for (const name of page.names) {
        const id = toId(keyspace.id, name);
        seen.add(id);
        try {
          this.#measurements.set(id, await this.#measure(keyspace, name, this.#measurements.get(id)));
        } catch (error) {
          this.#noteFailure(error);
          // An outage leaves a gap instead of outdated figures.
          this.#measurements.delete(id);
          isComplete = false;
        }
        yield;
      }
      after = page.next;
    } while (after !== undefined);
    return isComplete;
  }

  async #measure(keyspace: KeyspaceInfo, name: string, before?: Measurement): Promise<Measurement> {
    const queue = { keyspace: keyspaceId(keyspace.id), name };
    const stats = await this.#client.coordination.queueStats(queue, DEADLINE);
    const totals = await readQueueTotals(this.#execute, companionName(keyspace), name);
    const atMs = this.#monotonicMs();
    const toRate = (counter: keyof QueueTotals): number | undefined =>
      before === undefined || totals[counter] < before.totals[counter]
        ? undefined
        : ((totals[counter] - before.totals[counter]) * 1000) / (atMs - before.atMs);
    const rates = { enqueuedPerSecond: toRate('enqueued'), finishedPerSecond: toRate('finished') };
    return { keyspace, figures: { name, ...stats, ...rates }, totals, atMs };
  }

  readonly #noteFailure = (error: unknown): undefined => {
    this.#failure = error instanceof HoldfastError ? error.code : 'HF_UNAVAILABLE';
  };

  readonly #execute: Parameters<typeof listNames>[0] = (operation) =>
    this.#client.execute({ ...operation, ...DEADLINE });
}

function toId(keyspace: number, name: string): string {
  return `${keyspace}/${name}`;
}

/** Only a keyspace with a companion can have queues, locks or feeds. */
export async function listCoordinatedKeyspaces(client: DirectClient): Promise<readonly KeyspaceInfo[]> {
  const all = await client.keyspaceAdmin.listAll(DEADLINE);
  const active = all.filter(({ state, staging }) => state === 'active' && staging === undefined);
  const names = new Set(active.map(({ name }) => name));
  return active.filter((keyspace) => names.has(companionName(keyspace)));
}
