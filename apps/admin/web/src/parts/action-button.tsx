import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { type Action, ActionError, listNamedKeyspaces, perform, toCurl } from '../api/action.ts';
import { describeError, mayHaveApplied } from '../api/request.ts';
import { rememberKeyspaces } from '../keyspaces/keyspaces.ts';
import { useProblem } from './late-problems.tsx';
import { Problem } from './page.tsx';
import { ask, type Question } from './question.tsx';

interface ActionButtonProps {
  readonly action: Action;
  /** Asked before the request is sent. */
  readonly question?: Omit<Question, 'lines'>;
  /** Runs just before the request, and throws if that would no longer do what the user has confirmed. */
  readonly check?: () => Promise<void>;
  /** For work that takes several requests: the next one, from the JSON of the last response. */
  readonly findNext?: (result: unknown, sent: Action) => Action | undefined;
  readonly class?: string;
  /** The accessible name, for one of many buttons with the same text. */
  readonly label?: string;
  readonly disabled?: boolean;
  /** Gets the JSON of the last response, and its request. */
  readonly onDone?: (result: unknown, sent: Action) => void;
  readonly children: ComponentChildren;
}

/** A button that sends one request, and shows its error. */
export function ActionButton({
  action,
  question,
  check,
  findNext,
  label,
  disabled,
  onDone,
  ...button
}: ActionButtonProps) {
  const problem = useProblem(question?.action ?? label ?? 'A request');
  const isBusy = useSignal(false);
  const send = async (): Promise<void> => {
    const named = listNamedKeyspaces(action);
    const checkKeyspace = named.length === 0 ? undefined : rememberKeyspaces();
    if (question !== undefined && !(await ask({ ...question, lines: { curl: toCurl(action) } }))) return;
    isBusy.value = true;
    problem.value = '';
    try {
      for (let sent: Action | undefined = action; sent !== undefined;) {
        await checkKeyspace?.((name) => named.includes(name));
        await check?.();
        const result = await perform(sent);
        const next: Action | undefined = findNext?.(result, sent);
        if (next === undefined) onDone?.(result, sent);
        sent = next;
      }
    } catch (error) {
      // A change that was applied can remove this button with its error.
      if (error instanceof ActionError && mayHaveApplied(error.cause)) problem.showOnPage(error.message);
      else problem.value = describeError(error);
    }
    isBusy.value = false;
  };
  return (
    <>
      <button
        type="button"
        aria-label={label}
        disabled={disabled === true || isBusy.value}
        onClick={() => void send()}
        {...button}
      />
      <Problem text={problem.value} />
    </>
  );
}
