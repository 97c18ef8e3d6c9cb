import { effect, signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { key } from '../api/session.ts';
import { Modal } from '../parts/modal.tsx';
import { Copyable } from '../parts/shell.tsx';

/** A secret that no later response contains. */
interface NewSecret {
  readonly title: string;
  /** What it is, for the button that copies it: `key`. */
  readonly label: string;
  readonly text: string;
  readonly about: ComponentChildren;
}

/** Each is kept until its dialog is closed. A slow response can arrive in any view, or after that of a later request. */
const created = signal<readonly NewSecret[]>([]);
effect(() => {
  void key.value;
  created.value = [];
});

export function showSecret(next: NewSecret): void {
  created.value = [...created.value, next];
}

export function SecretLayer() {
  const shown = created.value.at(0);
  if (shown === undefined) return null;
  const forget = (): void => void (created.value = created.value.filter((one) => one !== shown));
  return (
    <Modal outlastsSignIn key={shown.text} title={shown.title} onClose={forget}>
      {shown.about}
      <div class="secret">
        <Copyable label={shown.label} text={shown.text} />
      </div>
      <div class="buttons">
        <button type="button" class="primary" onClick={forget}>
          Done
        </button>
      </div>
    </Modal>
  );
}
