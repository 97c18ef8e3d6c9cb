import type { TransactionBlock } from '@holdfast/query/script';
import { effect, signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { toCurl } from '../api/action.ts';
import { describeError, mayHaveApplied, RequestError } from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { maySome } from '../api/rights.ts';
import { key } from '../api/session.ts';
import { navigate, parameters } from '../app/address.ts';
import { once } from '../data/gateway.ts';
import { CodeEditor } from '../editor/code-editor.tsx';
import type { SqlSchema } from '../editor/sql-language.ts';
import { activeKeyspaces, rememberKeyspaces, ReplacedError } from '../keyspaces/keyspaces.ts';
import { download } from '../parts/download.ts';
import { useProblem } from '../parts/late-problems.tsx';
import { Problem } from '../parts/page.tsx';
import { ask } from '../parts/question.tsx';
import { Shell } from '../parts/shell.tsx';
import { cliLine, type ShellLines } from '../parts/shell-lines.ts';
import { sampleFields } from './fields.ts';
import { history, remember } from './history.ts';
import {
  changesData,
  changesRows,
  explained,
  locateInEditor,
  readVerb,
  splitTransaction,
} from './plan-step.ts';
import { listOmissions, toCsv } from './result-csv.ts';
import { toJson } from './result-grid.ts';
import { type Result, ResultPanel, type StatementResult } from './result-panel.tsx';
import { appendPage, fetchAllRows, fetchBatch, fetchList, fetchPage } from './statements.ts';

const FIRST_STATEMENT = 'SELECT * FROM default LIMIT 20';

const SCHEMA: SqlSchema = {
  keyspaces: () => activeKeyspaces().flatMap(({ name }) => (maySome('read', name) ? [name] : [])),
  fields: sampleFields,
};

const EFFECTS: Readonly<Record<string, string>> = {
  INSERT: 'This writes the rows of the statement.',
  UPDATE: 'This changes every row that matches the condition, and cannot be undone.',
  DELETE: 'This deletes every row that matches the condition, and cannot be undone.',
  BEGIN: 'This applies all statements as one transaction, and cannot be undone.',
  CREATE: 'This builds an index, which reads every row of the keyspace.',
  DROP: 'This drops the index. Queries can no longer use it, and a unique index no longer rejects duplicates.',
};

const ABANDON = {
  title: 'Abandon the unfinished statement?',
  text: 'The rows that it has changed stay changed, and it can no longer be continued.',
  action: 'Abandon',
};

const IN_BATCHES = {
  title: 'Change the rows in batches?',
  text: 'The statement is too large for one transaction, and has changed nothing. Each batch is a transaction of its own, so an error leaves the earlier ones applied.',
  action: 'Run in batches',
};

/** What follows the error of a change. */
const OUTCOMES = {
  statement: { unknown: '. Some rows may have been changed.', notApplied: '' },
  transaction: {
    unknown: '. The transaction may have been committed.',
    notApplied: '. Nothing was changed.',
  },
};

const STATUS = {
  idle: 'Ctrl+Enter runs the statement. Ctrl+Space completes names.',
  read: 'Running …',
  change: 'Running … Keep this view open until the statement has finished.',
};

/** Kept while another view is open, but not for the next user of the tab. */
const result = signal<Result | undefined>(undefined);
effect(() => {
  void key.value;
  result.value = undefined;
});

/** Runs the remaining pages of a change. It stops only between pages, so that their counts are not lost. */
async function finishChange(begun: Result, stopped: AbortSignal): Promise<void> {
  const { statement, identity, check, atomic } = begun;
  for (let shown = begun; shown.isUnfinished === true && !stopped.aborted;) {
    const startedMs = performance.now();
    const page = await fetchBatch(statement, { cursor: shown.cursor, identity, atomic }, stopped);
    // Another statement has been started, or the user has signed out.
    if (result.peek() !== shown) return;
    const ms = shown.ms + performance.now() - startedMs;
    shown = {
      ...appendPage(shown, page),
      statement,
      identity,
      check,
      atomic,
      ms,
      isUnfinished: page.cursor !== undefined,
    };
    result.value = shown;
  }
}

/** The result exists before the first request, so that the statement can be continued if the response to that is lost. */
async function beginChange(
  statement: string,
  check: () => Promise<void>,
  stopped: AbortSignal,
  atomic?: false,
): Promise<void> {
  const begun = { rows: [], statement, identity: once(), check, atomic, ms: 0, isUnfinished: true };
  result.value = begun;
  try {
    await finishChange(begun, stopped);
  } catch (error) {
    if (result.peek() === begun && !mayHaveApplied(error)) result.value = undefined;
    const needsBatches =
      atomic === undefined && !mayHaveApplied(error) && describeError(error).includes('set atomic to false');
    if (!needsBatches || !(await ask({ ...IN_BATCHES, code: statement }))) throw error;
    await check();
    return beginChange(statement, check, stopped, false);
  }
}

/** The successor of a keyspace has no record of the idempotency key, and would change rows a second time. */
async function continueChange(shown: Result, stopped: AbortSignal): Promise<void> {
  try {
    await shown.check?.();
  } catch (error) {
    if (!(error instanceof ReplacedError)) throw error;
    result.value = undefined;
    throw new Error(`${error.reason} The statement cannot be continued`, { cause: error });
  }
  return finishChange(shown, stopped);
}

async function runTransaction(
  statement: string,
  { statements, isRolledBack, problem }: TransactionBlock,
): Promise<void> {
  if (isRolledBack) throw new Error('Nothing was run, because the transaction is rolled back');
  if (problem !== undefined) throw new Error(`Nothing was run: ${problem.message}`);
  const listed = statements.map(({ text }) => text);
  const startedMs = performance.now();
  const pages = listed.length === 0 ? [] : await fetchList(listed, once());
  const parts = pages.map((page, i) => ({ ...page, statement: listed[i] }));
  result.value = { rows: [], statement, ms: performance.now() - startedMs, parts };
}

function toShellLines(query: string): ShellLines {
  const statements = splitTransaction(query)?.statements.map(({ text }) => ({ query: text }));
  const [route, body] = statements === undefined ? ['query', { query }] : ['statements', { statements }];
  return {
    curl: toCurl({ method: 'POST', path: `v1/gateway/${route}`, body }),
    cli: cliLine('query', query),
  };
}

/** An editor for statements, with a table of rows or the plan as a tree. */
export function QueryView() {
  const statement = parameters.value.get('q') ?? result.value?.statement ?? FIRST_STATEMENT;
  const failure = useSignal<{ readonly message: string; readonly at?: number; readonly of?: string }>({
    message: '',
  });
  // Only for a change that fails after the user has left the view.
  const problem = useProblem('Query', statement);
  /** About the latest export. */
  const remarks = useSignal<readonly string[]>([]);
  const running = useSignal<'read' | 'change' | undefined>(undefined);
  const abort = useRef<AbortController | undefined>(undefined);
  const cancel = (): void => abort.current?.abort();
  useEffect(() => cancel, []);

  /** Runs one task at a time, and shows its error. @param sent the statement, if the task begins with it */
  const attempt = async (task: (signal: AbortSignal) => Promise<void>, sent?: string): Promise<void> => {
    if (running.value !== undefined) return;
    const isChange = sent !== undefined && changesData(sent);
    const { signal: aborted } = (abort.current = new AbortController());
    running.value = isChange ? 'change' : 'read';
    failure.value = { message: '' };
    remarks.value = [];
    try {
      await task(aborted);
    } catch (error) {
      const isTransaction = splitTransaction(statement) !== undefined;
      const outcome = isChange ? OUTCOMES[isTransaction ? 'transaction' : 'statement'] : undefined;
      const message =
        describeError(error) + (outcome?.[mayHaveApplied(error) ? 'unknown' : 'notApplied'] ?? '');
      if (isChange) problem.value = message;
      const located = locateInEditor(message, sent ?? statement, statement);
      if (isChange || !aborted.aborted) failure.value = { ...located, of: statement };
    }
    running.value = undefined;
    if (isChange) changes.value++;
  };
  const run = async (text: string): Promise<void> => {
    if (running.value !== undefined || statement.trim() === '') return;
    const checkKeyspaces = changesData(text) ? rememberKeyspaces() : undefined;
    // Without a parser, any word of the text can be the name of its keyspace.
    const words = new Set([...(text.match(/\w+/g) ?? []), ...(text.match(/[\w.-]+/g) ?? [])]);
    const check = async (): Promise<void> => checkKeyspaces?.((name) => words.has(name));
    const unfinished = result.value?.isUnfinished === true ? result.value.statement : undefined;
    if (unfinished !== undefined && !(await ask({ ...ABANDON, code: unfinished }))) return;
    const block = splitTransaction(text);
    if (changesData(text)) {
      const verb = block === undefined ? readVerb(text) : 'BEGIN';
      const hint = changesRows(text) ? ' “Plan” shows how it would run, and changes nothing.' : '';
      const question = {
        title: block === undefined ? `Run this ${verb} statement?` : 'Run this transaction?',
        text: `${EFFECTS[verb]}${hint}`,
        action: 'Run',
      };
      if (!(await ask({ ...question, code: text, lines: toShellLines(text) }))) return;
    }
    remember(statement);
    navigate({ q: statement }, { replace: true });
    await attempt(async (aborted) => {
      result.value = undefined;
      await check();
      if (aborted.aborted)
        throw new RequestError(0, { title: 'The statement was not sent', outcome: 'not_applied' });
      if (changesRows(text)) return beginChange(text, check, aborted);
      if (block !== undefined) return runTransaction(text, block);
      const startedMs = performance.now();
      // A request of a change is never aborted, because its outcome would be lost.
      const page = await fetchPage(text, changesData(text) ? {} : { signal: aborted });
      result.value = { ...page, statement: text, ms: performance.now() - startedMs };
    }, text);
  };
  const loadMore = (shown: Result) =>
    changesRows(shown.statement)
      ? attempt((aborted) => continueChange(shown, aborted), shown.statement)
      : attempt(async (aborted) => {
          const { statement: text, ms, cursor } = shown;
          const page = await fetchPage(text, { cursor, signal: aborted });
          result.value = { ...appendPage(shown, page), statement: text, ms };
        });
  const save = (shown: StatementResult, format: 'csv' | 'json') =>
    attempt(async (aborted) => {
      const rows = await fetchAllRows(shown.statement, shown, aborted);
      const names = shown.columns?.map(({ name }) => name) ?? [];
      if (format === 'json') {
        download('rows.json', 'application/json', toJson(rows));
        remarks.value = listOmissions(rows, names);
      } else {
        const csv = toCsv(rows, names);
        download('rows.csv', 'text/csv', csv.text);
        remarks.value = csv.remarks;
      }
    });

  const { value: shown } = result;
  const { message, at, of } = failure.value;
  const isBusy = running.value !== undefined;
  return (
    <div class="query-layout">
      <section class="query" aria-label="Editor and result">
        <CodeEditor
          label="Statement"
          language="sql"
          text={statement}
          schema={SCHEMA}
          error={at !== undefined && of === statement ? { at, message } : undefined}
          onChange={(text) => navigate({ q: text }, { replace: true })}
          onSubmit={() => void run(statement)}
        />
        <div class="buttons">
          <button type="button" class="primary" disabled={isBusy} onClick={() => void run(statement)}>
            Run
          </button>
          <button
            type="button"
            disabled={isBusy || splitTransaction(statement) !== undefined}
            onClick={() => void run(explained(statement))}
          >
            Plan
          </button>
          {(running.value === 'read' || (isBusy && shown?.isUnfinished === true)) && (
            <button type="button" onClick={cancel}>
              Stop
            </button>
          )}
          <span class="quiet-text" role="status">
            {STATUS[running.value ?? 'idle']}
          </span>
        </div>
        <Problem text={message} />
        {remarks.value.map((remark) => (
          <p key={remark} class="cost costly" role="status">
            {remark}
          </p>
        ))}
        {shown !== undefined && (
          <ResultPanel
            result={shown}
            isBusy={isBusy}
            onMore={() => void loadMore(shown)}
            onExport={(part, format) => void save(part, format)}
          />
        )}
        <Shell {...toShellLines(statement)} />
      </section>
      <History />
    </div>
  );
}

function History() {
  return (
    <section class="panel history" aria-label="History">
      <h2>History</h2>
      {history.value.length === 0 && (
        <p class="empty">The statements that you run in this tab appear here.</p>
      )}
      <ol>
        {history.value.map((statement) => (
          <li key={statement}>
            <button type="button" title={statement} onClick={() => navigate({ q: statement })}>
              <code class="clamped">{statement}</code>
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}
