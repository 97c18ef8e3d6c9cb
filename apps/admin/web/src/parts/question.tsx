import { signal, useSignal } from '@preact/signals';
import { Modal } from './modal.tsx';
import { Shell } from './shell.tsx';
import type { ShellLines } from './shell-lines.ts';

export interface Question {
  readonly title: string;
  /** What the action will do. */
  readonly text: string;
  /** The statement that the action runs. */
  readonly code?: string;
  /** The label of the button: `Delete`. */
  readonly action: string;
  /** For the loss of much data: a name that the user has to type. */
  readonly typed?: string;
  readonly lines?: ShellLines;
}

interface Asked extends Question {
  readonly answer: (isYes: boolean) => void;
}

const asked = signal<Asked | undefined>(undefined);

/** Asks for confirmation before a destructive action. */
export function ask(question: Question): Promise<boolean> {
  asked.value?.answer(false);
  return new Promise((resolve) => {
    const next: Asked = {
      ...question,
      answer(isYes) {
        if (asked.value === next) asked.value = undefined;
        resolve(isYes);
      },
    };
    asked.value = next;
  });
}

export function QuestionLayer() {
  return asked.value === undefined ? null : <QuestionDialog key={asked.value} {...asked.value} />;
}

function QuestionDialog({ title, text, code, action, typed, lines, answer }: Asked) {
  const written = useSignal('');
  return (
    <Modal title={title} onClose={() => answer(false)}>
      <p>{text}</p>
      {code !== undefined && <pre tabIndex={0}>{code}</pre>}
      {typed !== undefined && (
        <label>
          <span>
            Type <code>{typed}</code> to confirm
          </span>
          <input
            autofocus
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => (written.value = currentTarget.value)}
            onKeyDown={(event) => {
              if (event.key !== 'Enter' || written.value !== typed) return;
              // Otherwise the key would also press the button that gets the focus back.
              event.preventDefault();
              answer(true);
            }}
          />
        </label>
      )}
      {lines !== undefined && <Shell {...lines} />}
      <div class="buttons">
        <button type="button" autofocus={typed === undefined} onClick={() => answer(false)}>
          Cancel
        </button>
        <button
          type="button"
          class="destroy"
          disabled={typed !== undefined && written.value !== typed}
          onClick={() => answer(true)}
        >
          {action}
        </button>
      </div>
    </Modal>
  );
}
