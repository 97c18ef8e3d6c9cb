import { effect, signal } from '@preact/signals';
import { key, STORED_HISTORY } from '../api/session.ts';

const STATEMENTS_MAX = 50;

/** The statements that this tab has run, the latest first. They can contain data, so signing out removes them. */
export const history = signal<readonly string[]>([]);

effect(() => {
  void key.value;
  history.value = JSON.parse(sessionStorage.getItem(STORED_HISTORY) ?? '[]') as readonly string[];
});

export function remember(statement: string): void {
  history.value = [statement, ...history.value.filter((other) => other !== statement)].slice(
    0,
    STATEMENTS_MAX,
  );
  sessionStorage.setItem(STORED_HISTORY, JSON.stringify(history.value));
}
