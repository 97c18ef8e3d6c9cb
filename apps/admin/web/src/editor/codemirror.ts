import { autocompletion, closeBrackets, closeBracketsKeymap } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { json, jsonParseLinter } from '@codemirror/lang-json';
import { bracketMatching, HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language';
import { type Diagnostic, linter, setDiagnostics } from '@codemirror/lint';
import { Compartment, EditorState, type Extension } from '@codemirror/state';
import { EditorView, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';
import { sqlLanguage, type SqlSchema } from './sql-language.ts';

export interface EditorOptions {
  /** The accessible name. */
  readonly label: string;
  readonly language: 'sql' | 'json' | 'text';
  readonly text: string;
  /** Without it, the text cannot be edited. */
  readonly onChange?: (text: string) => void;
  /** Called for Ctrl+Enter. */
  readonly onSubmit?: () => void;
  readonly autofocus?: boolean;
  /** For the completion of SQL. */
  readonly schema?: SqlSchema;
  /** An error of the server, at an offset in UTF-16 code units. */
  readonly error?: { readonly at: number; readonly message: string } | undefined;
}

export interface Editor {
  /** Applies the current text, language and error of the options. */
  update(): void;
  close(): void;
}

const HIGHLIGHTS = HighlightStyle.define([
  { tag: [tags.keyword, tags.standard(tags.name), tags.typeName], color: 'var(--code-keyword)' },
  { tag: tags.string, color: 'var(--code-string)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--code-number)' },
  { tag: [tags.propertyName, tags.special(tags.string)], color: 'var(--code-name)' },
  { tag: tags.comment, color: 'var(--quiet)', fontStyle: 'italic' },
]);

const THEME = EditorView.theme({
  '&': { height: '100%', maxHeight: 'inherit', minHeight: 'inherit' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'inherit', lineHeight: 'inherit', overflow: 'auto', flexGrow: 1 },
  '.cm-content': { padding: '8px 0', caretColor: 'var(--ink)' },
  '.cm-gutters': { background: 'none', color: 'var(--faint)', border: 'none' },
  '.cm-tooltip': { background: 'var(--raised)', border: '1px solid var(--line)', borderRadius: '6px' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'inherit' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '3px 10px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: 'var(--accent)', color: 'var(--on-accent)' },
  '.cm-lintRange-error': { backgroundColor: 'var(--critical-soft)' },
});

/**
 * Creates an editor in a shadow root of `host`. There, CodeMirror adds its styles as a constructed style sheet; in the
 * document it would add a `style` element, which the Content-Security-Policy rejects.
 *
 * @param options returns the current options
 */
export function openEditor(host: HTMLElement, options: () => EditorOptions): Editor {
  const { label, text, onChange, autofocus } = options();
  let { language } = options();
  const languageSlot = new Compartment();
  const submit = (): boolean => {
    options().onSubmit?.();
    return true;
  };
  const root = host.attachShadow({ mode: 'open', delegatesFocus: true });
  const view = new EditorView({
    root,
    parent: root,
    doc: text,
    extensions: [
      // By default, every kind of line break becomes a line feed, which would change a value that is only saved again.
      EditorState.lineSeparator.of('\n'),
      EditorState.readOnly.of(onChange === undefined),
      EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
      EditorView.lineWrapping,
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged && state.sliceDoc() !== options().text) options().onChange?.(state.sliceDoc());
      }),
      lineNumbers(),
      history(),
      bracketMatching(),
      syntaxHighlighting(HIGHLIGHTS),
      keymap.of([
        { key: 'Mod-Enter', run: submit },
        ...closeBracketsKeymap,
        ...defaultKeymap,
        ...historyKeymap,
      ]),
      languageSlot.of(toExtension(options)),
      THEME,
    ],
  });
  if (autofocus === true) view.focus();
  return {
    update() {
      const next = options();
      if (next.text !== view.state.sliceDoc())
        view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: next.text } });
      if (next.language !== language)
        view.dispatch({ effects: languageSlot.reconfigure(toExtension(options)) });
      ({ language } = next);
      if (language !== 'json' || next.error !== undefined)
        view.dispatch(setDiagnostics(view.state, toMarks(view, next.error)));
    },
    close: () => view.destroy(),
  };
}

function toExtension(options: () => EditorOptions): Extension {
  const { language, schema } = options();
  if (language === 'text') return [];
  if (language === 'sql') return [sqlLanguage(schema), autocompletion({ icons: false }), closeBrackets()];
  const lint = jsonParseLinter();
  return [
    json(),
    indentOnInput(),
    closeBrackets(),
    linter((view) => (view.state.doc.length === 0 ? [] : [...lint(view), ...toMarks(view, options().error)])),
  ];
}

/** Underlines the word at the position of the error. */
function toMarks({ state }: EditorView, error: EditorOptions['error']): Diagnostic[] {
  return (error === undefined ? [] : [error]).map(({ at, message }) => {
    const from = Math.min(at, state.doc.length);
    const to = Math.min(
      state.doc.length,
      Math.max(from + 1, state.wordAt(from + Number(state.sliceDoc(from, from + 1) === '"'))?.to ?? 0),
    );
    return { from, to, severity: 'error' as const, message };
  });
}
