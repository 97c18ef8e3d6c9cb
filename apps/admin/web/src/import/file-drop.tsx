import { type Signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { useLazy } from '../parts/lazy.ts';
import { Problem } from '../parts/page.tsx';

interface FileProps {
  /** The file whose import is open. */
  readonly file: Signal<File | undefined>;
}

export function ImportButton({ file }: FileProps) {
  const picker = useRef<HTMLInputElement>(null);
  return (
    <>
      <button type="button" onClick={() => picker.current?.click()}>
        Import …
      </button>
      <input
        ref={picker}
        type="file"
        hidden
        accept=".csv,.tsv,.tab,.txt,.json,.ndjson,.jsonl,.gz"
        onChange={({ currentTarget }) => {
          file.value = currentTarget.files?.[0];
          // The same file can be chosen again.
          currentTarget.value = '';
        }}
      />
    </>
  );
}

/** Opens the import of a file that is dropped anywhere on the page. */
export function FileDrop({ keyspace, file }: FileProps & { readonly keyspace: string }) {
  const isOver = useSignal(false);
  useEffect(() => {
    const abort = new AbortController();
    const listen = (type: 'dragover' | 'dragleave' | 'drop'): void =>
      addEventListener(
        type,
        (event) => {
          if (event.dataTransfer?.types.includes('Files') !== true) return;
          // The browser would open the file in place of the page.
          event.preventDefault();
          const isFree = document.querySelector('dialog[open]') === null;
          isOver.value = isFree && type === 'dragover';
          if (isFree && type === 'drop') file.value = event.dataTransfer.files[0];
        },
        { signal: abort.signal },
      );
    for (const type of ['dragover', 'dragleave', 'drop'] as const) listen(type);
    return () => abort.abort();
  }, []);
  if (file.value !== undefined)
    return <LazyImport keyspace={keyspace} file={file.value} onClose={() => (file.value = undefined)} />;
  return isOver.value ? <p class="drop-target">Drop the file to import it into {keyspace}</p> : null;
}

function LazyImport(props: { readonly keyspace: string; readonly file: File; readonly onClose: () => void }) {
  const { data, problem } = useLazy(() => import('./import-dialog.tsx'));
  return data === undefined ? <Problem text={problem} /> : <data.ImportDialog {...props} />;
}
