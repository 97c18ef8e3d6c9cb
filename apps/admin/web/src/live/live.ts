import { batch, computed, effect, signal } from '@preact/signals';
import { createParser } from 'eventsource-parser';
import type {
  ClusterEvent,
  ClusterState,
  RangeRow,
  SeriesWindow,
  StreamEvents,
} from '../../../src/console/messages.ts';
import { request, RequestError } from '../api/request.ts';
import { isRefused, key } from '../api/session.ts';
import { navigate, timeQuery, view } from '../app/address.ts';
import { windowLength, slide } from './slide.ts';
import { awaitTurn, claimStream } from './stream-turn.ts';

const EVENTS_MAX = 500;
const RETRY_MS = 1000;
/** Nodes report their sampled keys this often, in milliseconds. */
const HEAT_MS = 10_000;
/** The admin app sends a state every second. After this much silence, it counts as unreachable. */
const SILENCE_MS_MAX = 8000;

/** `forbidden`: the user may not monitor the cluster, and sees only data. */
export const connection = signal<'connecting' | 'live' | 'lost' | 'forbidden'>('connecting');
/** The reason for a missing connection. */
export const lastFailure = signal('');
export const state = signal<ClusterState | undefined>(undefined);
export const ranges = signal<readonly RangeRow[]>([]);
/** The newest first. */
export const events = signal<readonly ClusterEvent[]>([]);
export const series = signal<SeriesWindow | undefined>(undefined);
/** Changes when the heatmap has new keys. */
export const heatAtMs = signal(0);

/** The time of each step for the axes of all charts, in seconds since 1970. */
export const times = computed(() => {
  const { value: window } = series;
  if (window === undefined) return [];
  const { fromMs, stepMs } = window;
  return Array.from({ length: windowLength(window) }, (_, i) => (fromMs + i * stepMs) / 1000);
});

const TAKE: { readonly [Name in keyof StreamEvents]: (data: StreamEvents[Name]) => void } = {
  history: (window) => {
    series.value = window;
  },
  more: (more) => {
    if (series.value !== undefined) series.value = slide(series.value, more);
  },
  state: (next) => {
    state.value = next;
  },
  ranges: (rows) => {
    ranges.value = rows;
  },
  events: (more) => {
    const known = new Set(events.value.map(({ id, atMs }) => `${id} ${atMs}`));
    const fresh = more.filter(({ id, atMs }) => !known.has(`${id} ${atMs}`));
    events.value = [...fresh.toReversed(), ...events.value].slice(0, EVENTS_MAX);
  },
  heat: () => {
    heatAtMs.value = Date.now();
  },
};

function isKnown(name: string): name is keyof StreamEvents {
  return Object.hasOwn(TAKE, name);
}

/** Keeps a stream open for the displayed time, and reconnects after errors. */
export function keepLive(): void {
  effect(() => {
    const health = connection.value === 'lost' ? 'no connection' : (state.value?.verdict.health ?? 'healthy');
    // The state is also visible in the title of the browser tab.
    document.title = health === 'healthy' ? 'Holdfast' : `▲ ${health} – Holdfast`;
  });
  effect(() => {
    const query = timeQuery.value;
    void key.value;
    // After a rejection, wait for the next sign-in.
    if (isRefused.value) return undefined;
    const abort = new AbortController();
    void follow(query, abort.signal);
    return () => abort.abort();
  });
}

async function follow(query: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await read(query, signal);
      // The server ends the stream every minute, so that the key is checked again.
      continue;
    } catch (error) {
      if (signal.aborted) return;
      lastFailure.value = error instanceof Error ? error.message : String(error);
      if (error instanceof RequestError && error.status === 403) {
        [connection.value, state.value] = ['forbidden', undefined];
        if (view.peek() === 'overview') navigate({ view: 'data' }, { replace: true });
        return;
      }
    }
    if (signal.aborted) return;
    connection.value = 'lost';
    await new Promise((resolve) => {
      setTimeout(resolve, RETRY_MS);
    });
  }
}

/** @throws Error also if the admin app hangs, which leaves the connection open */
async function read(query: string, signal: AbortSignal): Promise<void> {
  const silence = new AbortController();
  const inTime = <T>(step: Promise<T>): Promise<T> => {
    const timer = setTimeout(
      () => silence.abort(new Error('The admin app does not respond')),
      SILENCE_MS_MAX,
    );
    return step.finally(() => clearTimeout(timer));
  };
  const options = { signal: AbortSignal.any([signal, silence.signal]), isStream: true };
  const { body } = await inTime(request(`v1/dashboard/stream?${query}`, options));
  if (body === null) return;
  /** The ranges are the last part of the picture with which a stream begins. */
  let isComplete = false;
  const parser = createParser({
    onEvent: ({ event = '', data }) => {
      if (isKnown(event)) TAKE[event](JSON.parse(data) as never);
      isComplete ||= event === 'ranges';
    },
  });
  const pieces = body.pipeThrough(new TextDecoderStream()).getReader();
  for (;;) {
    const { done, value: text = '' } = await inTime(pieces.read());
    if (done || signal.aborted) return;
    batch(() => {
      connection.value = 'live';
      isRefused.value = false;
      parser.feed(text);
    });
    if (claimStream() || !isComplete) continue;
    await pieces.cancel();
    // This tab misses the events of the heatmap.
    if (!document.hidden && Date.now() - heatAtMs.peek() >= HEAT_MS) heatAtMs.value = Date.now();
    return awaitTurn();
  }
}
