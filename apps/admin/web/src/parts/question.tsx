import { signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { Shell } from './shell.tsx';
import type { ShellLines } from './shell-lines.ts';

interface QueryRequest {
  readonly title: string;
  readonly text: string;
  /** The label of the button: `Delete`. */
  readonly action: string;
  readonly lines: ShellLines;
}

const asked = signal<(QueryRequest & { readonly answer: (isYes: boolean) => void }) | undefined>(undefined);

/** Asks for confirmation before a destructive action. */
export function ask(question: QueryRequest): Promise<boolean> {
  return new Promise((resolve) => {
    asked.value = {
      ...question,
      answer(isYes) {
        asked.value = undefined;
        resolve(isYes);
      },
    };
  });
}

export function QuestionLayer() {
  const dialog = useRef<HTMLDialogElement>(null);
  const { value: question } = asked;
  useEffect(() => {
    if (question === undefined) dialog.current?.close();
    else if (dialog.current?.open === false) dialog.current.showModal();
  }, [question]);
  return (
    <dialog ref={dialog} aria-labelledby="question" onCancel={() => question?.answer(false)}>
      {question !== undefined && (
        <>
          <h2 id="question">{question.title}</h2>
          <p>{question.text}</p>
          <Shell {...question.lines} />
          <div class="buttons">
            <button type="button" autofocus onClick={() => question.answer(false)}>
              Cancel
            </button>
            <button type="button" class="destroy" onClick={() => question.answer(true)}>
              {question.action}
            </button>
          </div>
        </>
      )}
    </dialog>
  );
}
