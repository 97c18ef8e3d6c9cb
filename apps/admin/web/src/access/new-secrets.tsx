import type { ApiKey } from '@holdfast/client';
import { effect, signal } from '@preact/signals';
import { key } from '../api/session.ts';
import { Modal } from '../parts/modal.tsx';
import { Copyable } from '../parts/shell.tsx';
import { formatGrant, apiKeyLabel } from './api-keys.ts';

/** The response to `POST /v1/api-keys`. */
export type CreatedApiKey = ApiKey & { readonly key: string };

/** Each is kept until its dialog is closed. A slow response can arrive in any view, or after that of a later key. */
const created = signal<readonly CreatedApiKey[]>([]);
effect(() => {
  void key.value;
  created.value = [];
});

export function showSecret(next: CreatedApiKey): void {
  created.value = [...created.value, next];
}

export function SecretLayer() {
  const shown = created.value.at(0);
  if (shown === undefined) return null;
  const forget = (): void => void (created.value = created.value.filter((one) => one !== shown));
  return (
    <Modal key={shown.id} title="Copy your new API key" onClose={forget}>
      <p>
        <b>{apiKeyLabel(shown)}</b> of the tenant {shown.tenant}, with{' '}
        <code>{shown.grants.map(formatGrant).join(', ')}</code>
      </p>
      <p>This is the only time that the key is shown. The cluster stores only its hash.</p>
      <div class="secret">
        <Copyable label="key" text={shown.key} />
      </div>
      <div class="buttons">
        <button type="button" class="primary" onClick={forget}>
          Done
        </button>
      </div>
    </Modal>
  );
}
