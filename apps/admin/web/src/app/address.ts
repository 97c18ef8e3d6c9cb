import { computed, signal } from '@preact/signals';
import { mayDiscardDrafts } from '../parts/drafts.ts';
import { type View, VIEWS } from './views.ts';

/** The address contains the state of the page, so that it can be shared. */
export const parameters = signal(new URLSearchParams(location.search));

export const view = computed<View>(() => {
  const name = parameters.value.get('view');
  return VIEWS.find((one) => one === name) ?? 'overview';
});

/** The selectable time spans, by their parameter. */
const SPANS_MS = {
  '1m': 60_000,
  '5m': 300_000,
  '15m': 900_000,
  '1h': 3_600_000,
  '6h': 21_600_000,
  '24h': 86_400_000,
} as const;
export type Span = keyof typeof SPANS_MS;
export const SPANS = Object.keys(SPANS_MS) as readonly Span[];
const SPAN_DEFAULT: Span = '15m';

export const span = computed<Span>(() => {
  const name = parameters.value.get('last');
  return SPANS.find((one) => one === name) ?? SPAN_DEFAULT;
});

/** The selected part of the past; undefined while the page is live. */
export const past = computed(() => {
  const [from, to] = ['from', 'to'].map((name) => Number(parameters.value.get(name) ?? Number.NaN));
  if (from === undefined || to === undefined || !(to - from >= 1000)) return undefined;
  return { fromMs: from, toMs: to };
});

/** The displayed time as query parameters of the admin app. */
export const timeQuery = computed(() =>
  past.value === undefined
    ? `last=${SPANS_MS[span.value]}`
    : `from=${Math.round(past.value.fromMs)}&to=${Math.round(past.value.toMs)}`,
);

type Change = Readonly<Record<string, string | undefined>>;

/** The parameters whose change leaves an open row as it is. */
const BESIDE_DRAFTS: ReadonlySet<string> = new Set([
  'last',
  'from',
  'to',
  'prefix',
  'where',
  'sort',
  'desc',
  'page',
]);

/** Positions in a list, and the parameters whose change makes it another list. */
const POSITIONS: Readonly<Record<string, readonly string[]>> = {
  page: ['keyspace', 'prefix', 'where', 'sort', 'desc'],
  cursor: ['keyspace', 'queue', 'state'],
  message: ['keyspace', 'queue', 'state', 'cursor'],
};

function mayMoveTo(next: URLSearchParams): boolean {
  const current = parameters.peek();
  const changed = [...current.keys(), ...next.keys()].filter((name) => current.get(name) !== next.get(name));
  return changed.every((name) => BESIDE_DRAFTS.has(name)) || mayDiscardDrafts();
}

/** Changes parameters of the address; undefined removes one. @returns false if the user keeps a draft instead */
export function navigate(change: Change, { replace = false } = {}): boolean {
  const next = new URLSearchParams(parameters.value);
  for (const [name, value] of Object.entries(change)) {
    if (value === undefined) next.delete(name);
    else next.set(name, value);
  }
  for (const [position, list] of Object.entries(POSITIONS))
    if (!(position in change) && list.some((name) => next.get(name) !== parameters.value.get(name)))
      next.delete(position);
  if (next.toString() === parameters.value.toString()) return true;
  if (!mayMoveTo(next)) return false;
  const address = `${location.pathname}?${next}`;
  parameters.value = next;
  try {
    if (replace) history.replaceState(undefined, '', address);
    else history.pushState(undefined, '', address);
  } catch {
    // Browsers limit the rate of these calls, which fast typing can reach. The next change updates the address.
  }
  return true;
}

/** The parameters of a view. Of the current ones, only the displayed time is kept. */
function toView(next: View, change: Change): Change {
  const own = [...parameters.peek().keys()].filter((name) => !['last', 'from', 'to'].includes(name));
  const dropped = Object.fromEntries(own.map((name) => [name, undefined]));
  return { ...dropped, view: next === 'overview' ? undefined : next, ...change };
}

export function show(next: View, change: Change = {}): void {
  if (navigate(toView(next, change))) scrollTo(0, 0);
}

/** The address of a view, for links. */
export function buildAddress(next: View, change: Change = {}): string {
  const given = Object.entries({ view: next, ...change }).filter(([, value]) => value !== undefined);
  return `?${new URLSearchParams(given)}`;
}

export function followAddress(): void {
  const read = (): void => {
    const next = new URLSearchParams(location.search);
    if (mayMoveTo(next)) parameters.value = next;
    else history.pushState(undefined, '', `${location.pathname}?${parameters.value}`);
  };
  // Single sign-on replaces the address with which the page was loaded.
  read();
  addEventListener('popstate', read);
}
