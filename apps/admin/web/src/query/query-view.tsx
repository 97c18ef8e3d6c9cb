import type { PlanStep } from '@holdfast/client';
import { signal, useSignal } from '@preact/signals';
import { request, RequestError } from '../api/request.ts';
import { go, parameters } from '../app/address.ts';
import { gatewayUrl, once } from '../data/gateway.ts';
import { count } from '../parts/format.ts';
import { ask } from '../parts/question.tsx';
import { Shell } from '../parts/shell.tsx';
import { cliLine, curlLine, type ShellLines } from '../parts/shell-lines.ts';
import { cellText, parseExact } from './cell-text.ts';
import { PlanTree } from './plan-tree.tsx';
import { changesRows, explained } from './plan-step.ts';

const FIRST_STATEMENT = 'SELECT key, value FROM default LIMIT 20';
const ROWS_MAX = 200;

interface Result {
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  readonly cursor?: string;
  readonly plan?: PlanStep;
  readonly changes?: {
    readonly changed: number;
    readonly unknown: number;
    readonly failed: number;
    readonly failures: readonly { readonly key: string; readonly code: string; readonly detail: string }[];
  };
  readonly ms: number;
}

/** Kept while another view is open. */
const result = signal<Result | undefined>(undefined);

function toShellLines(statement: string): ShellLines {
  const headers = { 'Content-Type': 'application/json' };
  return {
    curl: curlLine(gatewayUrl(), {
      method: 'POST',
      path: '/v1/query',
      headers,
      body: JSON.stringify({ query: statement }),
    }),
    cli: cliLine('query', statement),
  };
}

/** A prompt for statements, with a table of rows or the plan as a tree. */
export function QueryView() {
  const statement = parameters.value.get('q') ?? FIRST_STATEMENT;
  const problem = useSignal('');
  const isRunning = useSignal(false);
  const run = async (text: string): Promise<void> => {
    if (changesRows(text)) {
      const isMeant = await ask({
        title: 'Change these rows?',
        text: 'This cannot be undone. “Plan” shows how the rows are found, and changes nothing.',
        action: 'Run',
        lines: toShellLines(text),
      });
      if (!isMeant) return;
    }
    isRunning.value = true;
    problem.value = '';
    const startedMs = performance.now();
    try {
      let answer: Omit<Result, 'ms'> | undefined;
      // A long aggregate begins with pages that have no rows.
      do {
        const page = { limit: ROWS_MAX, cursor: answer?.cursor };
        const response = await request('v1/gateway/query', {
          method: 'POST',
          headers: { 'content-type': 'application/json', ...(changesRows(text) ? once() : {}) },
          body: JSON.stringify(changesRows(text) ? { query: text } : { query: text, ...page }),
        });
        answer = parseExact(await response.text()) as Omit<Result, 'ms'>;
      } while (
        answer.cursor !== undefined &&
        answer.rows.length === 0 &&
        (answer.changes ?? answer.plan) === undefined
      );
      result.value = { ...answer, ms: performance.now() - startedMs };
    } catch (error) {
      result.value = undefined;
      const isUnknown = error instanceof RequestError && error.outcome === 'unknown' && changesRows(text);
      problem.value = `${error instanceof Error ? error.message : String(error)}${isUnknown ? '. Some rows may have been changed.' : ''}`;
    }
    isRunning.value = false;
  };
  return (
    <section class="query" aria-label="Query">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void run(statement);
        }}
      >
        <textarea
          data-search
          aria-label="Statement"
          rows={4}
          spellcheck={false}
          value={statement}
          onInput={({ currentTarget }) => go({ q: currentTarget.value }, { replace: true })}
          onKeyDown={(event) => {
            if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
            event.preventDefault();
            void run(statement);
          }}
        />
        <div class="buttons">
          <button type="submit" class="primary" disabled={isRunning.value}>
            Run
          </button>
          <button type="button" disabled={isRunning.value} onClick={() => void run(explained(statement))}>
            Plan
          </button>
          <span class="quiet-text" role="status">
            {isRunning.value
              ? 'Running …'
              : 'Ctrl Enter runs. SELECT, INSERT, UPDATE and DELETE over JSON values.'}
          </span>
        </div>
      </form>
      {problem.value !== '' && (
        <p class="problem" role="alert">
          {problem.value}
        </p>
      )}
      {result.value !== undefined && <ResultPanel {...result.value} />}
      <Shell {...toShellLines(statement)} />
    </section>
  );
}

function ResultPanel({ rows, cursor, plan, changes, ms }: Result) {
  if (plan !== undefined) return <PlanTree plan={plan} />;
  const took = `${Math.round(ms)} ms`;
  if (changes !== undefined && rows.length === 0) {
    const { changed, failed, unknown, failures } = changes;
    return (
      <div role="status">
        <p>
          {count(changed)} changed, {count(failed)} not changed, {count(unknown)} unknown, in {took}
          {cursor !== undefined && '. More rows are left: run it again'}.
        </p>
        <ul>
          {failures.map(({ key, code, detail }) => (
            <li key={key}>
              <code>{key}</code>: {detail} ({code})
            </li>
          ))}
        </ul>
      </div>
    );
  }
  const heads = [...new Set(rows.flatMap((row) => Object.keys(row)))];
  return (
    <>
      <p class="quiet-text" role="status">
        {rows.length === 1 ? '1 row' : `${count(rows.length)} rows`}
        {cursor !== undefined && ', and there are more'}, in {took}
      </p>
      {rows.length > 0 && (
        <div class="scroll">
          <table class="rows">
            <thead>
              <tr>
                {heads.map((head) => (
                  <th key={head} scope="col">
                    {head}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {rows.map((row, i) => (
                <tr key={i}>
                  {heads.map((head) => (
                    <td
                      key={head}
                      title={cellText(row[head])}
                      class={row[head] === undefined ? 'missing' : ''}
                    >
                      {cellText(row[head])}
                    </td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </>
  );
}
