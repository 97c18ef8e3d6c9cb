import type { Caller } from '@holdfast/access';
import { STREAM_FIELDS } from '@holdfast/http';
import type { ServerResponse } from 'node:http';
import { HoldfastError } from '@holdfast/wire';
import { toVisibleVerdict } from '../health/visible-verdict.ts';
import type { Collector, PollResult } from './collector.ts';
import type { ClusterState, RangeRow, StreamEvents } from './messages.ts';
import { stepFor } from './series.ts';

/** Most open pages of the console. */
const STREAMS_MAX = 64;
/** A page with this many unread bytes is disconnected, and reconnects by itself. */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;
/** Maximum number of points of a chart. */
const POINTS_MAX = 360;
/** The list of ranges is sent with every third reading. */
const RANGES_POLLS = 3;
/** A stream ends after this number of readings, a minute. The page reconnects at once. */
const POLLS_MAX = 60;
/** After the end of a stream, the page has this many readings to receive the rest. */
const IDLE_POLLS_MAX = 10;

/** The time window of a page: the last milliseconds, or a part of the past. */
export type TimeWindow = { readonly lastMs: number } | { readonly fromMs: number; readonly toMs: number };

type Viewer = Pick<Caller, 'mayCluster' | 'mayRead'>;

/** Sends server-sent events to the open pages, for the time window of each. */
export class ConsoleStreams {
  readonly #collector: Collector;
  readonly #open = new Set<ServerResponse>();
  #isClosed = false;

  constructor(collector: Collector) {
    this.#collector = collector;
  }

  /**
   * Starts a stream, which ends when the page closes it.
   *
   * @param take returns the response; not called when the stream is rejected
   * @param viewer whose rights decide which keys and names the page gets
   * @throws HoldfastError HF_OVERLOADED when too many are open.
   */
  open(take: () => ServerResponse, window: TimeWindow, viewer: Viewer): void {
    if (this.#isClosed) throw new HoldfastError('HF_UNAVAILABLE');
    if (this.#open.size >= STREAMS_MAX) {
      throw new HoldfastError('HF_OVERLOADED', { detail: `${STREAMS_MAX} consoles are open` });
    }
    const response = take();
    // The page was closed while its key was checked, so there is no further `close` event.
    if (response.destroyed) return;
    this.#open.add(response);
    response.writeHead(200, { 'content-type': 'text/event-stream; charset=utf-8', ...STREAM_FIELDS });
    const stream = new ConsoleStream(response, this.#collector, window, viewer);
    const stop = this.#collector.listen((poll) => stream.poll(poll));
    response.once('close', () => {
      stop();
      this.#open.delete(response);
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const response of this.#open) response.end();
  }
}

class ConsoleStream {
  readonly #response: ServerResponse;
  readonly #collector: Collector;
  readonly #stepMs: number;
  readonly #isLive: boolean;
  readonly #viewer: Viewer;
  readonly #spanMs: number;
  /** All steps before this time were sent. */
  #sentMs: number;
  #polls = 0;

  constructor(response: ServerResponse, collector: Collector, window: TimeWindow, viewer: Viewer) {
    this.#viewer = viewer;
    this.#response = response;
    this.#collector = collector;
    this.#isLive = 'lastMs' in window;
    const nowMs = Date.now();
    const [fromMs, toMs] = 'lastMs' in window ? [nowMs - window.lastMs, nowMs] : [window.fromMs, window.toMs];
    this.#spanMs = toMs - fromMs;
    this.#stepMs = stepFor(this.#spanMs, POINTS_MAX);
    const history = collector.history.read(fromMs, toMs, this.#stepMs);
    this.#sentMs = Math.max(history.fromMs, Math.floor(toMs / this.#stepMs) * this.#stepMs);
    this.#send('history', history);
    this.#send('events', collector.events);
    const { latest } = collector;
    if (latest === undefined) return;
    this.#sendState(latest.state);
    this.#sendRanges(latest.ranges);
  }

  poll({ state, ranges, events, hasNewHeat }: PollResult): void {
    const { writableEnded, writableLength } = this.#response;
    if (writableEnded) this.#polls++;
    if (writableLength > WAITING_BYTES_MAX || this.#polls > POLLS_MAX + IDLE_POLLS_MAX) {
      this.#response.destroy();
      return;
    }
    if (writableEnded) return;
    this.#sendState(state);
    if (this.#isLive && state.atMs - this.#sentMs >= this.#stepMs) {
      // After a jump of the clock, the whole window is new.
      const isBehind = state.atMs - this.#sentMs > this.#spanMs;
      const fromMs = isBehind ? state.atMs - this.#spanMs : this.#sentMs;
      // The current second is not complete yet.
      const more = this.#collector.history.read(fromMs, state.atMs, this.#stepMs);
      this.#sentMs = Math.floor(state.atMs / this.#stepMs) * this.#stepMs;
      this.#send(isBehind ? 'history' : 'more', more);
    }
    if (++this.#polls % RANGES_POLLS === 0) this.#sendRanges(ranges);
    if (events.length > 0) this.#send('events', events);
    if (hasNewHeat) this.#send('heat', { atMs: state.atMs });
    if (this.#polls === POLLS_MAX) this.#response.end();
  }

  #sendState(state: ClusterState): void {
    this.#send('state', { ...state, verdict: toVisibleVerdict(state.verdict, this.#viewer) });
  }

  #sendRanges(ranges: readonly RangeRow[]): void {
    this.#send('ranges', this.#viewer.mayCluster('read') ? ranges : ranges.map(withoutKey));
  }

  #send<Name extends keyof StreamEvents>(name: Name, data: StreamEvents[Name]): void {
    this.#response.write(`event: ${name}\ndata: ${JSON.stringify(data)}\n\n`);
  }
}

function withoutKey([
  id,
  leader,
  replicas,
  reads,
  writes,
  bytes,
  behind,
  keyspace,
  ,
  nodes,
  loads,
]: RangeRow): RangeRow {
  return [id, leader, replicas, reads, writes, bytes, behind, keyspace, null, nodes, loads];
}
