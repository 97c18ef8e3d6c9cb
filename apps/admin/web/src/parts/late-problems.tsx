import { effect, signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { key } from '../api/session.ts';

interface LateProblem {
  readonly text: string;
  /** What the user has typed, which would otherwise be lost with its form. */
  readonly draft: string | undefined;
}

const problems = signal<readonly LateProblem[]>([]);
effect(() => {
  void key.value;
  problems.value = [];
});

/**
 * The error that a component shows. If it is set after the user has left the component, as the result of a slow request can be,
 * {@link LateProblems} shows it instead.
 *
 * @param subject names the action in that case
 */
export function useProblem(
  subject: string,
  draft?: string,
): { value: string; showOnPage(text: string): void } {
  const text = useSignal('');
  const isGone = useRef(false);
  const owner = key.peek();
  useEffect(() => () => void (isGone.current = true), []);
  const showOnPage = (problem: string): void => {
    if (key.peek() === owner) problems.value = [...problems.value, { text: `${subject}: ${problem}`, draft }];
  };
  return {
    showOnPage,
    get value() {
      return text.value;
    },
    set value(next) {
      text.value = next;
      if (isGone.current && next !== '') showOnPage(next);
    },
  };
}

export function LateProblems() {
  return (
    <>
      {problems.value.map((problem) => (
        <div key={problem} class="notice late-problem">
          <p class="problem" role="alert">
            {problem.text}
          </p>
          {problem.draft !== undefined && <pre tabIndex={0}>{problem.draft}</pre>}
          <button
            type="button"
            onClick={() => (problems.value = problems.value.filter((one) => one !== problem))}
          >
            Dismiss
          </button>
        </div>
      ))}
    </>
  );
}
