import { useSignal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { Problem } from '../parts/page.tsx';
import type { Editor, EditorOptions } from './codemirror.ts';

/** A text editor with highlighting. CodeMirror is loaded on first use, because it is larger than the rest of the page. */
export function CodeEditor(options: EditorOptions) {
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(options);
  latest.current = options;
  const editor = useSignal<Editor | undefined>(undefined);
  const problem = useSignal('');
  useEffect(() => {
    let isRemoved = false;
    import('./codemirror.ts').then(
      ({ openEditor }) => {
        if (!isRemoved && host.current !== null)
          editor.value = openEditor(host.current, () => latest.current);
      },
      () => (problem.value = 'The editor could not be loaded. Reload the page.'),
    );
    return () => {
      isRemoved = true;
      editor.peek()?.close();
    };
  }, []);
  const { value: opened } = editor;
  // In the same task as the rendering. A deferred effect could undo a keystroke that has come in between.
  useLayoutEffect(() => opened?.update(), [opened, options.text, options.language, options.error]);
  return (
    <>
      <div
        ref={host}
        class={`code-editor ${options.language}`}
        data-search={options.language === 'sql' || undefined}
      />
      <Problem text={problem.value} />
    </>
  );
}
