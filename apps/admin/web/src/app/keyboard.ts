import { signal } from '@preact/signals';
import { hasDrafts } from '../parts/drafts.ts';
import { navigate, show, span, SPANS } from './address.ts';
import { nextTheme } from './theme.ts';
import { LISTED_VIEWS } from './views.ts';

export const helpIsOpen = signal(false);

export const SHORTCUTS: readonly (readonly [keys: string, effect: string])[] = [
  ['1 … 9', 'overview, ranges, heatmap, data, query, keyspaces, queues, locks, feeds'],
  ['[  ]', 'show a shorter or a longer time'],
  ['L', 'back to now'],
  ['/', 'search in this view'],
  ['T', 'light, dark or as the system'],
  ['?', 'this list'],
  ['Ctrl Enter', 'run the query, save the value'],
  ['Ctrl Space', 'complete a keyspace, a field or a keyword'],
];

function longer(by: 1 | -1): void {
  const next = SPANS[SPANS.indexOf(span.value) + by];
  if (next !== undefined) navigate({ last: next, from: undefined, to: undefined }, { replace: true });
}

const ACTIONS: Readonly<Record<string, () => void>> = {
  '[': () => longer(-1),
  ']': () => longer(1),
  l: () => navigate({ from: undefined, to: undefined }),
  t: nextTheme,
  '?': () => {
    helpIsOpen.value = true;
  },
  '/': () => document.querySelector<HTMLElement>('[data-search]')?.focus(),
};

export function listenToKeys(): void {
  addEventListener('keydown', (event) => {
    const { target, key, ctrlKey, metaKey, altKey } = event;
    // The focus can be outside of a form that is in use, as during its request.
    const isTyping =
      hasDrafts() ||
      document.querySelector('dialog[open], [inert]') !== null ||
      (target instanceof HTMLElement &&
        target.closest('form, input, textarea, select, .code-editor') !== null);
    if (isTyping || ctrlKey || metaKey || altKey) return;
    const view = LISTED_VIEWS[Number(key) - 1];
    const action = view === undefined ? ACTIONS[key.toLowerCase()] : () => show(view);
    if (action === undefined) return;
    event.preventDefault();
    action();
  });
}
