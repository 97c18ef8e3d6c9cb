import { useSignal } from '@preact/signals';
import type { ShellLines } from './shell-lines.ts';

const COPIED_MS = 1500;

/** A line with a button to copy it. */
export function Copyable({ text, label }: { readonly text: string; readonly label: string }) {
  const isCopied = useSignal(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    isCopied.value = true;
    setTimeout(() => (isCopied.value = false), COPIED_MS);
  };
  return (
    <div class="copyable">
      <span class="copyable-label">{label}</span>
      <code>{text}</code>
      <button type="button" class="quiet" onClick={() => void copy()} aria-label={`Copy the ${label} line`}>
        {isCopied.value ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}

/** The shell commands for an action. */
export function Shell({ curl, cli }: ShellLines) {
  return (
    <div class="shell" role="group" aria-label="The same from a shell">
      <Copyable label="curl" text={curl} />
      {cli !== undefined && <Copyable label="cli" text={cli} />}
    </div>
  );
}
